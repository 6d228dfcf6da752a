// What the pages cannot do without script: plots, noticing that they are stale, and signing in by a link.
(() => {
  const SILENCE_MS = 20_000;
  const RENEW_BEFORE_MS = 60_000;
  /** @type {{htmx: {process(element: Node): void}, uPlot: any}} */
  const { htmx, uPlot } = /** @type {any} */ (window);
  const byId = (/** @type {string} */ id) => document.getElementById(id);

  /** @type {Map<HTMLElement, {drawnFrom: string, destroy(): void}>} */
  const charts = new Map();

  /** A canvas knows no CSS variables. */
  function colour(/** @type {HTMLElement} */ element, /** @type {string} */ name) {
    element.style.color = `var(--${name})`;
    return getComputedStyle(element).color;
  }

  function draw(/** @type {HTMLElement} */ canvas, /** @type {HTMLTableElement} */ table, unit = "") {
    const [head, ...rows] = table.rows;
    const [faint, line, warn] = ["faint", "line", "warn"].map((name) => colour(canvas, name));
    const stack = rows.map(() => 0);
    const columns = Array.from(head.cells).slice(1).map((cell, column) => {
      const stroke = colour(canvas, `s${column}`);
      const values = rows.map((row) => row.cells[column + 1].textContent).map((text) => (text ? Number(text) : null));
      if (cell.dataset.stroke === "bars") {
        const style = { fill: stroke, width: 0, paths: uPlot.paths.bars({ size: [0.6, 24] }), points: { show: false } };
        return { style, values: values.map((value, step) => (stack[step] += value ?? 0)) };
      }
      const alone = [...values.keys()].filter((it) => values[it] !== null && (values[it - 1] ?? values[it + 1] ?? null) === null);
      const dash = cell.dataset.stroke === "dashed" ? [4, 4] : [];
      const fill = column === 0 ? stroke.replace(")", ", 0.1)") : undefined;
      return { style: { stroke, fill, dash, width: 1.75, points: { show: false, filter: () => alone, fill: stroke } }, values };
    }).toReversed();
    const font = getComputedStyle(canvas).fontFamily;
    const axis = { stroke: faint, font: `11px ${font}`, ticks: { show: false } };
    const labels = (/** @type {(tick: number) => string} */ label) =>
      (/** @type {unknown} */ _, /** @type {number[]} */ ticks) => ticks.map(label);
    const marks = (/** @type {any} */ chart) => rows.filter((row) => row.dataset.mark).forEach((row, number, all) => {
      const { ctx, bbox } = chart;
      const x = chart.valToPos(row.sectionRowIndex, "x", true);
      const isRight = x > bbox.left + bbox.width / 2;
      ctx.save();
      Object.assign(ctx, { fillStyle: warn, textAlign: isRight ? "right" : "left", textBaseline: "top" });
      ctx.fillRect(x, bbox.top, 1, bbox.height);
      if (number === all.length - 1) ctx.fillText(` ${row.dataset.mark} `, x, bbox.top + 4);
      ctx.restore();
    });
    return new uPlot({
      width: canvas.clientWidth,
      height: canvas.clientHeight,
      legend: { show: false },
      cursor: { show: false },
      scales: {
        x: { time: false, range: [-0.5, rows.length - 0.5] },
        y: { range: (/** @type {unknown} */ _, /** @type {number} */ _min, /** @type {number} */ max) => [0, max * 1.25 || 1] },
      },
      axes: [
        { ...axis, size: 24, space: 80, incrs: [1, 2, 5, 7, 10, 15, 30], grid: { show: false },
          values: labels((step) => rows[step]?.cells[0].textContent ?? "") },
        { ...axis, size: 60, space: 40, grid: { stroke: line, width: 1 },
          values: labels((value) => (unit === "$" ? `$${value}` : `${value} ${unit}`)) },
      ],
      series: [{}, ...columns.map((it) => it.style)],
      hooks: { draw: [marks] },
    }, [[...rows.keys()], ...columns.map((it) => it.values)], canvas);
  }

  const dark = matchMedia("(prefers-color-scheme: dark)");
  function drawPlots() {
    for (const [canvas, chart] of charts) {
      if (!canvas.isConnected && charts.delete(canvas)) chart.destroy();
    }
    for (const plot of document.querySelectorAll(".plot")) {
      const canvas = plot.querySelector("div");
      const table = plot.querySelector("table");
      if (!canvas || !table) continue;
      const drawnFrom = `${dark.matches} ${canvas.clientWidth} ${table.innerHTML}`;
      if (charts.get(canvas)?.drawnFrom === drawnFrom) continue;
      charts.get(canvas)?.destroy();
      charts.set(canvas, Object.assign(draw(canvas, table, plot.getAttribute("data-unit") ?? ""), { drawnFrom }));
    }
  }
  requestAnimationFrame(() => setTimeout(drawPlots));
  addEventListener("resize", drawPlots);
  dark.addEventListener("change", drawPlots);

  let heardAt = new Date();
  let lastId = "";
  let watchdog = 0;
  let isSignedOut = false;
  let isFull = false;

  function setLive(/** @type {boolean} */ isLive) {
    const stale = byId("stale");
    const since = heardAt.toISOString().slice(0, 19).replace("T", " ");
    isSignedOut &&= !isLive;
    isFull &&= !isLive;
    const trouble = isFull ? "The node is at its limit of open pages or requests; close pages that you do not need" : "The node does not answer";
    const cause = isSignedOut
      ? "Your login has ended. Copy your text, then reload this page to sign in."
      : `${trouble}. This page shows data from ${since} UTC. Reconnecting…`;
    const text = isLive ? "" : cause;
    if (stale && stale.textContent !== text) stale.textContent = text;
    document.body.classList.toggle("is-live", isLive);
  }

  /** htmx notices neither a connection that hangs nor a first one that fails. */
  function expectNews() {
    clearTimeout(watchdog);
    const live = byId("live");
    if (!live || document.hidden) return;
    watchdog = setTimeout(() => {
      setLive(false);
      isFull = false;
      /** @type {any} */ (live)._htmx?.sse?.abortController.abort();
      const fresh = /** @type {HTMLElement} */ (live.cloneNode());
      const url = new URL(fresh.getAttribute("hx-sse:connect") ?? "", location.href);
      if (lastId) url.searchParams.set("live", lastId);
      fresh.setAttribute("hx-sse:connect", url.pathname + url.search);
      live.replaceWith(fresh);
      htmx.process(fresh);
      expectNews();
    }, SILENCE_MS);
  }

  const on = (/** @type {string} */ name, /** @type {(event: CustomEvent) => void} */ handle) =>
    document.addEventListener(name, (event) => handle(/** @type {CustomEvent} */ (event)));
  /** A reload would lose what was typed. */
  function failed(/** @type {number} */ status) {
    isFull = status === 429;
    if (status !== 401) return setLive(false);
    if (![...document.querySelectorAll("textarea")].some((it) => it.value)) return location.reload();
    isSignedOut = true;
    setLive(false);
  }
  on("htmx:sse:after:message", ({ detail }) => {
    heardAt = new Date();
    lastId = detail.message.id || lastId;
    setLive(true);
    expectNews();
    drawPlots();
  });
  on("htmx:sse:error", ({ detail }) => failed(detail.status));
  // a proxy's error page must not replace what is shown
  on("htmx:before:response", (event) => {
    const { status } = event.detail.ctx.response;
    if (status === 200) return;
    event.preventDefault();
    failed(status);
  });
  on("visibilitychange", expectNews);
  expectNews();

  /** One tab at a time: a provider takes two renewals at once for a theft. */
  const renew = () => navigator.locks.request("renew", async () => {
    const response = await fetch("/console/renew", { method: "POST", redirect: "manual" }).catch(() => undefined);
    return response?.type === "opaqueredirect";
  });
  const keepRenewing = (/** @type {number} */ ms) => setTimeout(() => renew().then(() => keepRenewing(RENEW_BEFORE_MS)), ms);
  const leftMs = byId("page")?.dataset.renewMs;
  if (leftMs) keepRenewing(Math.max(Number(leftMs) - RENEW_BEFORE_MS, Number(leftMs) / 2));

  function enter() {
    const form = document.forms.namedItem("paste");
    if (!form || location.pathname !== "/console/enter" || !location.hash) return false;
    form.token.type = "hidden";
    form.token.value = location.hash.slice(1);
    history.replaceState(null, "", location.pathname);
    form.action = location.pathname;
    form.submit();
    return true;
  }
  addEventListener("hashchange", enter);
  const renewal = document.forms.namedItem("renew");
  if (!enter() && renewal && !byId("unsent")) renew().then((isDone) => isDone && location.replace(renewal.next.value || "/console"));
})();
