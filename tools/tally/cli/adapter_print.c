#include "cli/adapter_print.h"

#include <stdio.h>
#include <string.h>

#include "cli/out.h"

enum { SHOWN_MAX = 24, LIST_SIZE = 2048, DECIMAL_SIZE = 64 };

/* Formats a decimal as "0.05" or "32", or as "5e-40" if the exponent is large. */
static const char *decimal_text(const struct object_number *decimal, char to[DECIMAL_SIZE])
{
    char digits[24];
    const char *sign = decimal->value < 0 ? "-" : "";
    const int behind = decimal->exponent < 0 ? -decimal->exponent : 0;
    const uint64_t magnitude =
        decimal->value < 0 ? 0 - (uint64_t)decimal->value : (uint64_t)decimal->value;
    const int count = snprintf(digits, sizeof digits, "%llu", (unsigned long long)magnitude);

    if (decimal->exponent > 0 || behind > 18) {
        (void)snprintf(to, DECIMAL_SIZE, "%s%se%d", sign, digits, (int)decimal->exponent);
    } else if (behind == 0) {
        (void)snprintf(to, DECIMAL_SIZE, "%s%s", sign, digits);
    } else if (behind >= count) {
        (void)snprintf(to, DECIMAL_SIZE, "%s0.%.*s%s", sign, behind - count,
                       "000000000000000000", digits);
    } else {
        (void)snprintf(to, DECIMAL_SIZE, "%s%.*s.%s", sign, count - behind, digits,
                       digits + count - behind);
    }
    return to;
}

static void print_text(struct cli *cli, const char *label, const char *text)
{
    if (text[0] != '\0') out_line(cli, label, "%s", text);
}

static void print_decimal(struct cli *cli, const char *label,
                          const struct object_number *decimal)
{
    char buffer[DECIMAL_SIZE];

    if (decimal->found) out_line(cli, label, "%s", decimal_text(decimal, buffer));
}

static void print_set(struct cli *cli, const char *label, const struct object_set *set)
{
    char list[LIST_SIZE] = "";
    size_t at = 0;
    uint32_t i = 0;

    if (set->count == 0) return;
    for (; i < set->count && i < SHOWN_MAX; i++) {
        const size_t size = strlen(set->texts[i]);

        if (at + size + 2 > sizeof list) break;
        at += (size_t)snprintf(list + at, sizeof list - at, "%s%s", i == 0 ? "" : " ",
                               set->texts[i]);
    }
    if (i == set->count)
        out_line(cli, label, "%s", list);
    else
        out_line(cli, label, "%s and %u more (--json shows all)", list, set->count - i);
}

static void print_choice(struct cli *cli, const char *label, enum object_choice choice)
{
    if (choice != OBJECT_UNSAID)
        out_line(cli, label, "%s", choice == OBJECT_YES ? "yes" : "no");
}

static void print_settings(struct cli *cli, const struct adapter_view *view)
{
    const char *label = "settings";

    for (uint32_t i = 0; i < view->settings_count; i++) {
        const struct adapter_setting *setting = &view->settings[i];

        if (setting->plain) continue;
        out_line(cli, label, "%.100s = %.400s%s", setting->name, setting->text,
                 strlen(setting->text) > 400 ? " ... (--json shows all)" : "");
        label = "";
    }
}

static void print_config(struct cli *cli, const struct adapter_view *view)
{
    static const char *const bases[] = {"", "a name only; it does not identify an artifact",
                                        "a local path; it has no meaning on other machines"};
    char hex[OUT_HEX_SIZE];

    if (!view->found) {
        out_line(cli, "config", "no configuration file in a known format");
        return;
    }
    out_line(cli, "config", "%s %s", out_hex(view->raw_digest.bytes, hex), view->file);
    out_line(cli, "schema", "%s%s%s", view->schema, view->version[0] == '\0' ? "" : " ",
             view->version);
    print_text(cli, "method", view->method);
    print_text(cli, "task", view->task);
    if (view->base_name[0] != '\0')
        out_line(cli, "base", "%s (%s)", view->base_name,
                 bases[adapter_base_kind(view->base_name)]);
    print_text(cli, "revision", view->base_revision);
    if (view->rank != 0) out_line(cli, "rank", "%u", view->rank);
    print_decimal(cli, "alpha", &view->alpha);
    print_decimal(cli, "scale", &view->scale);
    print_choice(cli, "rslora", view->rslora);
    print_choice(cli, "dora", view->dora);
    print_set(cli, "targets", &view->target_modules);
    print_text(cli, "pattern", view->target_pattern);
    print_set(cli, "excluded", &view->exclude_modules);
    print_text(cli, "excluded", view->exclude_pattern);
    print_set(cli, "saved", &view->modules_to_save);
    print_settings(cli, view);
}

static void print_weights(struct cli *cli, const struct adapter_weights *weights)
{
    const struct safetensors_view *view = weights->view;

    if (view == NULL) {
        out_line(cli, "weights", "%s: broken: %s", weights->path, weights->fault);
        return;
    }
    out_line(cli, "weights", "%s: %llu tensors, %llu parameters", weights->path,
             (unsigned long long)view->tensors, (unsigned long long)view->parameters);
    for (uint32_t i = 0; i < view->dtypes_count; i++)
        out_line(cli, "", "%s: %llu tensors, %llu parameters, %llu bytes", view->dtypes[i].name,
                 (unsigned long long)view->dtypes[i].tensors,
                 (unsigned long long)view->dtypes[i].parameters,
                 (unsigned long long)view->dtypes[i].size);
    for (uint32_t i = 0; i < view->metadata_count && i < SHOWN_MAX; i++)
        out_line(cli, "", "%.100s = %.400s", view->metadata[i].key, view->metadata[i].value);
    if (view->metadata_count > SHOWN_MAX)
        out_line(cli, "", "and %u more metadata entries (--json shows all)",
                 view->metadata_count - SHOWN_MAX);
}

void adapter_print(struct cli *cli, const struct tally_manifest *manifest,
                   const struct adapter *adapter)
{
    char hex[OUT_HEX_SIZE];

    out_line(cli, "root", "%s", out_hex(manifest->root.bytes, hex));
    out_line(cli, "files", "%zu, %llu bytes", manifest->files_count,
             (unsigned long long)manifest->size);
    for (size_t i = 0; i < manifest->ignored_count; i++)
        out_line(cli, "ignored", "%s", manifest->ignored[i]);
    print_config(cli, &adapter->config);
    for (uint32_t i = 0; i < adapter->weights_count; i++)
        print_weights(cli, &adapter->weights[i]);
    for (uint32_t i = 0; i < adapter->pickles_count; i++)
        out_line(cli, "pickle", "%s: %s", adapter->pickles[i].path,
                 pickle_text(adapter->pickles[i].kind));
}
