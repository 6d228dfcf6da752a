//! The chat on a pseudo-terminal, from a key to the bytes that show it. The relay of `script` is part of every time.

use crate::distribution::Distribution;
use crate::report::{Goal, Line, Report};
use crate::terminal::Terminal;
use crate::{Bench, process_cost, resume, session_node};
use aiex_session::Recorded;
use anyhow::Context as _;
use std::io::{self, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread::park_timeout;
use std::time::{Duration, Instant};

const AREA: &str = "chat";
const STARTS: usize = 9;
/// A paragraph of 100 bytes, which is sent each millisecond in four pieces.
const PIECES: [&str; 4] = [
    "The total of `Shop.Cart` ",
    "is **added up** each time",
    " somebody asks for it, an",
    "d that is why it blocks\\n\\n",
];
const STREAM_MS: u64 = 8_000;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let (folder, project) = (bench.folder(AREA)?, bench.folder("chat-project")?);
    let terminal = Terminal::open(bench, &folder)?;
    let provider = TcpListener::bind("127.0.0.1:0")?;
    let config = format!(
        "[[llm.provider]]\nname = 'p'\ndialect = 'openai'\nbase_url = 'http://{}/v1'\n[[llm.route]]\nmodel = 'fast'\ntargets = ['p/m']",
        provider.local_addr()?
    );
    std::fs::write(
        bench.folder("chat/home/.config/aiex")?.join("node.toml"),
        config,
    )?;
    std::thread::spawn(move || stream_once(&provider));
    let measured =
        opening(&terminal, &project, report).and_then(|()| typing(&terminal, &project, report));
    terminal.run(&project, &["stop", "local"]).and(measured)
}

fn opening(terminal: &Terminal, project: &Path, report: &mut Report) -> anyhow::Result<()> {
    let events = Recorded::sequence(0, 5, "user:bench", resume::long_session(10_001));
    std::fs::write(
        project.join("../long.ndjson"),
        aiex_session::export(session_node::session(0), &events)?,
    )?;
    let (mut painted, mut opened, mut resident) =
        (Distribution::new()?, Distribution::new()?, 0.0_f64);
    for _ in 0..STARTS {
        // a new copy each time, which the node has yet to load
        let imported: serde_json::Value = serde_json::from_str(
            &terminal.expect(project, &["import", "session", "../long.ndjson", "--json"])?,
        )?;
        let session = imported["session_id"].as_str().context("no session")?;
        painted.record(PseudoTerminal::open(terminal, project, "chat")?.time("\n", "/help")?);
        let mut screen =
            PseudoTerminal::open(terminal, project, &format!("attach session {session}"))?;
        // the status line says so when all is shown
        opened.record(screen.time("\n", "/help")?);
        resident = resident.max(process_cost::resident_mib(screen.pid)?);
    }
    for (what, times, goal) in [
        ("first paint", painted, 50.0),
        ("opening 10,000 events", opened, 200.0),
    ] {
        report.add(
            Line::millis(AREA, what, times.median())
                .goal(Goal::at_most(goal))
                .note(format!("slowest {:.0?}", times.max())),
        );
    }
    report.add(Line::new(AREA, "resident with them", resident, "MiB").goal(Goal::at_most(38.0)));
    Ok(())
}

fn typing(terminal: &Terminal, project: &Path, report: &mut Report) -> anyhow::Result<()> {
    let mut screen = PseudoTerminal::open(terminal, project, "chat --model fast")?;
    screen.time("\n", "/help")?;
    screen.time("why?\r", "blocks")?;
    let (mut times, begun) = (Distribution::new()?, Instant::now());
    // each replaces the one before, and the stream has none of them
    for letter in ('а'..='я')
        .cycle()
        .take_while(|_| begun.elapsed() < Duration::from_millis(STREAM_MS - 500))
    {
        times.record(screen.time(&format!("\u{7f}{letter}"), &letter.to_string())?);
        park_timeout(Duration::from_millis(11));
    }
    screen.time("", "Ω")?;
    let note = format!(
        "p50 {:.1?}, {} keys; {} kB were shown in {:.1?}",
        times.median(),
        times.count(),
        STREAM_MS / 10,
        begun.elapsed()
    );
    report.add(
        Line::millis(
            AREA,
            "key to screen beside 100 kB/s, p99",
            times.percentile(99.0),
        )
        .goal(Goal::at_most(16.0))
        .note(note),
    );
    screen.time("", "/help")?;
    report.add(
        Line::new(
            AREA,
            "resident after it",
            process_cost::resident_mib(screen.pid)?,
            "MiB",
        )
        .goal(Goal::at_most(38.0)),
    );
    Ok(())
}

fn stream_once(listener: &TcpListener) -> io::Result<u64> {
    let (mut stream, _) = listener.accept()?;
    stream.read_exact(&mut [0])?;
    stream.set_nodelay(true)?;
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n")?;
    let event = |text: &str, end: &str| {
        format!(
            "data: {{\"choices\":[{{\"index\":0,\"delta\":{{\"content\":\"{text}\"}},\"finish_reason\":{end}}}]}}\n\n"
        )
    };
    let begun = Instant::now();
    for ms in 0..STREAM_MS {
        park_timeout(Duration::from_millis(ms).saturating_sub(begun.elapsed()));
        // of changing length, so that every line of the screen changes
        let lead = event(&"x".repeat(ms as usize % 7 + 1), "null");
        stream.write_all((lead + &PIECES.map(|piece| event(piece, "null")).concat()).as_bytes())?;
    }
    stream.write_all((event("Ω", "\"stop\"") + "data: [DONE]\n\n").as_bytes())?;
    stream.shutdown(std::net::Shutdown::Write)?;
    io::copy(&mut stream, &mut io::sink())
}

/// A terminal of 120 × 40 on which `aiex` starts with the first line feed.
struct PseudoTerminal {
    script: Child,
    pid: u32,
    written: Receiver<Vec<u8>>,
    unread: Vec<u8>,
}

impl PseudoTerminal {
    fn open(terminal: &Terminal, project: &Path, words: &str) -> anyhow::Result<Self> {
        let line =
            format!("stty cols 120 rows 40; echo $$; read go; exec \"$AIEX_BINARY\" {words}");
        let mut command = terminal.command(Path::new("script"), project);
        command
            .args(["-qfc", &line, "/dev/null"])
            .envs([("SHELL", "/bin/sh"), ("TERM", "xterm")]);
        let mut script = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let (mut output, (tell, written)) = (script.stdout.take().context("no pipe")?, channel());
        std::thread::spawn(move || {
            let mut buffer = [0; 64 << 10];
            while let Ok(length @ 1..) = output.read(&mut buffer)
                && tell.send(buffer[..length].to_vec()).is_ok()
            {}
        });
        let pid = String::from_utf8(written.recv()?)?.trim().parse()?;
        Ok(Self {
            script,
            pid,
            written,
            unread: Vec::new(),
        })
    }

    /// How long it takes from these keys until this text is written.
    fn time(&mut self, keys: &str, text: &str) -> anyhow::Result<Duration> {
        let begun = Instant::now();
        self.script
            .stdin
            .as_ref()
            .context("no pipe")?
            .write_all(keys.as_bytes())?;
        loop {
            if let Some(at) = self
                .unread
                .windows(text.len())
                .position(|bytes| bytes == text.as_bytes())
            {
                self.unread.drain(..=at);
                return Ok(begun.elapsed());
            }
            self.unread.drain(..self.unread.len().saturating_sub(2_000));
            let more = self
                .written
                .recv_timeout(Duration::from_secs(20).saturating_sub(begun.elapsed()));
            self.unread.extend(more.with_context(|| {
                format!(
                    "no {text} after {:?}",
                    String::from_utf8_lossy(&self.unread)
                )
            })?);
        }
    }
}

impl Drop for PseudoTerminal {
    fn drop(&mut self) {
        let _may_have_ended = self.script.kill().and_then(|()| self.script.wait());
    }
}
