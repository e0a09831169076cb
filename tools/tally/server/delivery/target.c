#include "server/delivery/target.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "output/out.h"

#define LOWER_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"

enum { MAIL_COLUMNS = 76 };

const char *const delivery_formats[] = {"json", "chat", "mail", NULL};

static bool has_format(const struct delivery_target *target, const char *format)
{
    return strcmp(target->format.text == NULL ? "json" : target->format.text, format) == 0;
}

/* ---- settings ---- */

static void check_address(struct config *config, const struct config_text *address)
{
    const char *text = address->text;

    if (text == NULL) return;
    if (strchr(text, '@') == NULL ||
        text[strspn(text, LOWER_AND_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ.@+-_='")] != '\0')
        config_fault(config, address->location,
                     "this is not a mail address; write it as name@example.com");
}

static void check_mail(struct config *config, const struct delivery_target *target)
{
    const bool has_from = target->from.text != NULL, has_to = target->to.count > 0;

    if (!has_format(target, "mail")) {
        if (has_from || has_to)
            config_fault(config, target->location, "'from' and 'to' require 'format: mail'");
        return;
    }
    if (!has_from || !has_to || target->command.count == 0)
        config_fault(config, target->location,
                     "'format: mail' requires 'command', 'from' and 'to'");
    check_address(config, &target->from);
    for (uint32_t i = 0; i < target->to.count; i++) check_address(config, &target->to.items[i]);
}

void delivery_target_check(struct config *config, const struct delivery_target *target)
{
    const char *name = target->name.text;
    const bool runs = target->command.count > 0;

    if (name != NULL && name[strspn(name, LOWER_AND_DIGITS "-_")] != '\0')
        config_fault(config, target->name.location,
                     "a name may contain only lower-case letters, digits, '-' and '_'");
    check_mail(config, target);
    if (runs + (target->url.text != NULL) + (target->url_file.text != NULL) != 1) {
        config_fault(config, target->location,
                     "a target needs exactly one of 'url', 'url_file' and 'command'");
    } else if (runs) {
        delivery_command_check(config, target);
    } else {
        if (has_format(target, "json") && target->secret_file.text == NULL)
            config_fault(config, target->location,
                         "a webhook needs a 'secret_file' to sign its messages, unless it has "
                         "'format: chat'");
        delivery_webhook_check(config, target);
    }
}

/* ---- formats ---- */

/* Breaks the line at spaces, as RFC 5322 recommends. `column` characters precede it. */
static void put_folded(FILE *out, const char *text, size_t column, const char *line_break)
{
    for (bool first = true; *text != '\0'; first = false) {
        const size_t size = strcspn(text, " ");

        if (!first && column + 1 + size > MAIL_COLUMNS) {
            (void)fputs(line_break, out);
            column = 0;
        } else if (!first) {
            (void)fputc(' ', out);
        }
        (void)fwrite(text, 1, size, out);
        column += size + 1;
        text += size + strspn(text + size, " ");
    }
    (void)fputc('\n', out);
}

/* Lines end with LF, as sendmail expects. */
static void put_mail(FILE *out, const struct delivery_target *target, const json_t *message)
{
    const char *text = out_text_in(message, "text"), *link = out_text_in(message, "link");
    const time_t now = time(NULL);
    char date[64] = "";
    struct tm parts;

    if (gmtime_r(&now, &parts) != NULL)
        (void)strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S +0000", &parts);
    (void)fprintf(out, "From: %s\nTo:", target->from.text);
    for (uint32_t i = 0; i < target->to.count; i++)
        (void)fprintf(out, "%s %s", i == 0 ? "" : ",\n", target->to.items[i].text);
    (void)fprintf(out, "\nDate: %s\nMessage-ID: <%s.%s%s>\n", date, out_text_in(message, "id"),
                  target->name.text, strrchr(target->from.text, '@'));
    (void)fputs("Auto-Submitted: auto-generated\nSubject: ", out);
    put_folded(out, text, strlen("Subject: "), "\n ");
    (void)fprintf(out, "\n%s\n", text);
    if (link[0] != '\0') (void)fprintf(out, "\n%s\n", link);
}

static void put_body(FILE *out, const struct delivery_target *target, const json_t *message)
{
    const char *link = out_text_in(message, "link");

    if (has_format(target, "mail")) {
        put_mail(out, target, message);
        return;
    }
    json_t *chat = has_format(target, "chat")
                       ? json_pack("{s:s++}", "text", out_text_in(message, "text"),
                                   link[0] == '\0' ? "" : " ", link)
                       : NULL;

    (void)json_dumpf(chat == NULL ? message : chat, out, JSON_COMPACT | JSON_ENSURE_ASCII);
    (void)fputc('\n', out);
    json_decref(chat);
}

enum tally_err delivery_send(const struct delivery_target *target, const json_t *message,
                             uint32_t *ret_retry_after_s, struct tally_diag *diag)
{
    char *body = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&body, &size);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (ret_retry_after_s != NULL) *ret_retry_after_s = 0;
    if (out == NULL) return err;
    put_body(out, target, message);
    const bool whole = ferror(out) == 0;

    if (fclose(out) == 0 && whole)
        err = target->command.count > 0
                  ? delivery_command_send(target, bytes_of(body, size), diag)
                  : delivery_webhook_send(target, out_text_in(message, "id"),
                                          bytes_of(body, size), ret_retry_after_s, diag);
    free(body);
    return err;
}
