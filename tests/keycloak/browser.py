"""A browser without JavaScript: it keeps cookies, follows redirects and submits forms."""
import html
import re
from http.cookiejar import CookieJar, DefaultCookiePolicy
from urllib.error import HTTPError
from urllib.parse import urlencode, urljoin
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

from processes import PATIENCE_SECONDS


class Browser:
    def __init__(self) -> None:
        # Browsers send secure cookies to loopback, too.
        self.cookies = CookieJar(DefaultCookiePolicy(secure_protocols=("http",)))
        self.url = self.page = ""

    def open(self, url: str, form: dict[str, str] | None = None) -> str:
        """Returns the page, whatever its status."""
        opener = build_opener(ProxyHandler({}), HTTPCookieProcessor(self.cookies))
        body = None if form is None else urlencode(form).encode()
        try:
            response = opener.open(urljoin(self.url, url), body, PATIENCE_SECONDS)
        except HTTPError as error:
            response = error
        with response:
            self.url, self.page = response.url, response.read().decode()
        return self.page

    def submit(self, words: str, **fields: str) -> str:
        """Posts the form that contains `words`, with its hidden fields."""
        form = self.element("form", words)
        hidden = {attribute(it, "name"): attribute(it, "value") for it in re.findall(r'<input[^>]*type="hidden"[^>]*>', form)}
        return self.open(attribute(form, "action"), hidden | fields)

    def link(self, words: str) -> str:
        return attribute(self.element("a", words), "href")

    def element(self, tag: str, words: str) -> str:
        found: list[str] = [it for it in re.findall(rf"<{tag}\b.*?</{tag}>", self.page, re.DOTALL) if words in it]
        assert found, f"{self.url} has no <{tag}> with {words!r}:\n{self.page}"
        return found[0]


def attribute(element: str, name: str) -> str:
    found = re.search(rf'\s{name}="([^"]*)"', element)
    return html.unescape(found[1]) if found else ""
