/* Writes the style sheets of the page. The .css files of this folder are released, and must not
 * change. They are for light and dark screens and for print. The sign of a changed line is
 * text, so that it does not depend on colour. */
#include "auditor/evidence/page/page.h"

static const char edition1_css[] = {
#embed "edition1.css" suffix(, 0)
};
static const char edition2_css[] = {
#embed "edition2.css" suffix(, 0)
};
static const char edition3_css[] = {
#embed "edition3.css" suffix(, 0)
};
static const char edition5_css[] = {
#embed "edition5.css" suffix(, 0)
};
static const char edition6_css[] = {
#embed "edition6.css" suffix(, 0)
};
static const char edition7_css[] = {
#embed "edition7.css" suffix(, 0)
};

static void put_style(struct page *page, const char *css)
{
    page_put(page, "<style>\n%s</style>\n", css);
}

void page_styles(struct page *page)
{
    /* An edition adds its rules to those of the earlier ones. */
    put_style(page, edition1_css);
    if (page_has(page, EDITION_VERDICT)) put_style(page, edition2_css);
    if (page_has(page, EDITION_CHANGES)) put_style(page, edition3_css);
    if (page_has(page, EDITION_SERVICE_PERIODS)) put_style(page, edition5_css);
    if (page_has(page, EDITION_ACCOUNT)) put_style(page, edition6_css);
    if (page_has(page, EDITION_PAST_APPROVAL)) put_style(page, edition7_css);
}
