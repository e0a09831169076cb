"""What the console makes of Markdown, whichever version of the parser the build has bundled."""

import json

from support import check

LINK = '<a href="https://a.example/" target="_blank" rel="noopener noreferrer">'
HOST = '<span class="quiet"> (a.example)</span>'
RENDERED = {
    "# *a* **b** ~~c~~": "<h3><em>a</em> <strong>b</strong> <del>c</del></h3>",
    "a &amp;lt; \\* `&amp; <b>` <b>\nc  \nd": "<p>a &amp;lt; * <code>&amp;amp; &lt;b&gt;</code> &lt;b&gt;\nc<br>d</p>",
    "3. a\n   - [x] b": '<ol start="3"><li>a<ul><li>[x] b</li></ul></li></ol>',
    "> a\n\n---": "<blockquote><p>a</p></blockquote><hr>",
    "<div>\na</div>\n": '<pre tabindex="0"><code>&lt;div&gt;\na&lt;/div&gt;</code></pre>',
    "|a|\n|-:|\n|b|": '<div class="scrolls" tabindex="0"><table class="small"><thead><tr><th scope="col" '
    'class="align-right">a</th></tr></thead><tbody><tr><td class="align-right">b</td></tr></tbody></table></div>',
    "[https://b.example/][1]\n\n[1]: https://a.example": f"<p>{LINK}https://b.example/</a>{HOST}</p>",
    "https://a.example and train.py": f"<p>{LINK}https://a.example</a> and train.py</p>",
    "[a](https://b@a.example) [c](d.md)": "<p>[a](https://b@a.example) [c](d.md)</p>",
    "&#x202e; [a](&#x202e;)": "<p>\ufffd [a](\ufffd)</p>",
    "![](&#x202e;.png)": '<p><span class="quiet">[image, not loaded: \ufffd.png]</span></p>',
}
TOO_COMPLEX = (">" * 200 + " deep", "a|" * 2000 + "\n" + "-|" * 2000 + "\n" + "b|\n" * 2000, "[a]: b\n" * 9000)


def rendered(browser, text):
    return browser.ask(f"loaded('ui/markdown.js').then(({{ markdown }}) => markdown({json.dumps(text)}).innerHTML)")


def check_in(browser):
    for text, wanted in RENDERED.items():
        found = rendered(browser, text)
        check(found == wanted, f"{text!r} becomes {found!r}")
    for text in TOO_COMPLEX:
        plain = f'<pre tabindex="0"><code>{text.replace(">", "&gt;")}</code></pre>'
        check(rendered(browser, text) == plain, f"{text[:20]!r}... is not shown as plain text")
