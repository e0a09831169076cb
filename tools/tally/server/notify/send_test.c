#include "server/notify/send_test.h"

#include <jansson.h>
#include <string.h>

#include "output/out.h"
#include "server/notify/message.h"

enum tally_err notify_send_test(struct output *output, const struct notify_settings *settings,
                                const char *name)
{
    const struct delivery_target *target = NULL;
    struct tally_diag diag = {""};

    for (size_t i = 0; i < settings->targets.count; i++)
        if (strcmp(notify_target_at(settings, i)->delivery.name.text, name) == 0)
            target = &notify_target_at(settings, i)->delivery;
    if (target == NULL)
        return output_failf(output, TALLY_E_NOT_FOUND,
                            "no target has the name '%s' in the configuration file", name);
    json_t *message = notify_message_test(settings);
    enum tally_err err =
        message == NULL ? TALLY_E_NO_MEMORY : delivery_send(target, message, NULL, &diag);

    if (err != TALLY_OK)
        (void)output_failf(output, err, "target %s: %s", name, diag.text);
    else if (output->json)
        err = out_json(output, json_pack("{s:s, s:O}", "target", name, "message", message));
    else
        out_line(output, "delivered", "%s to %s", out_text_in(message, "id"), name);
    json_decref(message);
    return err;
}
