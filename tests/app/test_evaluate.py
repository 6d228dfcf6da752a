"""`evaluate` under the application's own case templates."""
import html
import json
import re

from application import ApplicationCase
from database import TABLE
from mcp_client import McpClient, connected

# Other routes need a login or data.
FIRST_PAGE = """
page =
  Enum.find_value(PATHS, fn path ->
    try do
      page = get(conn, path)
      html_response(page, 200) =~ "</title>" && page
    rescue
      _ -> nil
    end
  end)

IO.puts(if page, do: Regex.run(~r/<title.*?<.title>/s, page.resp_body), else: "no page")
page
"""
LIVE_VIEW = """
defmodule AiexCounterLive do
  use Phoenix.LiveView

  def mount(_params, _session, socket), do: {:ok, assign(socket, clicks: 0)}
  def handle_event("add", _params, socket), do: {:noreply, assign(socket, clicks: 1)}
  def render(assigns), do: ~H|<button phx-click="add">Clicks: <%= @clicks %></button>|
end

{:ok, view, _html} = live_isolated(conn, AiexCounterLive)
view |> element("button") |> render_click()
view
"""


class Evaluate(ApplicationCase):
    client: McpClient

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.client = cls.enterClassContext(connected(cls.app.aiex))

    def test_a_query_shows_its_sql_and_is_rolled_back(self) -> None:
        repo = self.app.repo
        count = f'{{:rows, {repo.module}.aggregate("{TABLE}", :count)}}'

        answer = self.evaluate(f'{repo.module}.insert_all("{TABLE}", [[id: 1], [id: 2]])\n{count}', repo.project)

        self.assertIn("{:rows, 2}", answer)
        self.assertIn(f'1× SELECT count(*) FROM "{TABLE}"', answer)
        self.assertIn("{:rows, 0}", self.evaluate(count, repo.project))

    def test_tags_reach_the_case_template(self) -> None:
        answer = self.client.call("evaluate", code="{context[:signed_in], context[:role]}",
                                  tags=["signed_in", "role: :owner"], project=self.app.repo.project)

        self.assertIn("{true, :owner}", answer)

    def test_a_page_is_shown_as_text(self) -> None:
        project = self.web_project()
        if "phoenix_html" not in self.app.configuration.dependencies:
            self.skipTest("the application renders no HTML")
        paths = sorted((page.path for page in self.app.configuration.pages if page.project == project), key=len)

        answer = self.evaluate(FIRST_PAGE.replace("PATHS", json.dumps(paths)), project)

        title = re.search(r"<title[^>]*>(.*?)</title>", answer, re.DOTALL)
        assert title, f"none of {paths} gave an HTML page with a title:\n{answer}"
        shown = answer[:title.start()]
        self.assertIn("HTTP 200, as text", shown)
        self.assertIn(" ".join(html.unescape(title[1]).split()), shown)
        self.assertNotIn("<body", answer)

    def test_a_live_view_is_shown_after_a_click(self) -> None:
        dependencies = set(self.app.configuration.dependencies)
        if "phoenix_live_view" not in dependencies or not dependencies & {"floki", "lazy_html"}:
            self.skipTest("the application cannot test LiveViews")

        answer = self.evaluate(LIVE_VIEW, self.web_project())

        self.assertIn("AiexCounterLive, as text:\nClicks: 1", answer)

    def evaluate(self, code: str, project: str) -> str:
        return self.client.call("evaluate", code=code, project=project)

    def web_project(self) -> str:
        if not self.app.configuration.pages:
            self.skipTest("the application has no GET route without parameters")
        return self.app.configuration.pages[0].project
