//! The proxy, against servers that these tests start on loopback. It needs a `main` that can become the forwarder.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    path::Path,
    process::{Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use crate::project::{Project, check_outcome, denied};
use aiex_tools::{PathRule, Policy, Restrictions, ToolStatus, sandbox::Tier};
use serde_json::json;

pub const TESTS: &[(&str, fn())] = &[
    ("mix_fetches_and_updates", mix_fetches_and_updates),
    ("nothing_else_is_reached", nothing_else_is_reached),
    ("tunnels_are_for_their_host", tunnels_are_for_their_host),
    ("quotas_hold", quotas_hold),
    ("lesser_tiers_fail_closed", lesser_tiers_fail_closed),
];

/// Gives the port and the count of connections; ends with the program.
pub fn server(answer: impl Fn(&TcpStream) -> Vec<u8> + Send + 'static) -> (u16, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, count) = (
        listener.local_addr().unwrap().port(),
        Arc::new(AtomicUsize::new(0)),
    );
    let counted = Arc::clone(&count);
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            counted.fetch_add(1, Ordering::SeqCst);
            stream.write_all(&answer(&stream)).ok();
        }
    });
    (port, count)
}

pub fn greet(mut stream: &TcpStream) -> Vec<u8> {
    let _whatever = stream.read(&mut [0; 4096]);
    b"HTTP/1.1 200 OK\r\n\r\nwelcome".to_vec()
}

/// Git's smart protocol over HTTP.
fn serve_git(repository: &Path, stream: &TcpStream) -> Vec<u8> {
    let mut reader = BufReader::new(stream);
    let head = (&mut reader)
        .lines()
        .map(Result::unwrap)
        .take_while(|line| !line.is_empty());
    let length = head
        .filter_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok())
        .last();
    let mut git = Command::new("git")
        .args(["upload-pack", "--stateless-rpc"])
        .args(length.is_none().then_some("--advertise-refs"))
        .arg(repository)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    std::io::copy(
        &mut reader.take(length.unwrap_or(0)),
        &mut git.stdin.take().unwrap(),
    )
    .unwrap();
    let rest = match length {
        None => "advertisement\r\n\r\n001e# service=git-upload-pack\n0000",
        Some(_) => "result\r\n\r\n",
    };
    let head = format!("HTTP/1.1 200 OK\r\nContent-Type: application/x-git-upload-pack-{rest}");
    [head.into_bytes(), git.wait_with_output().unwrap().stdout].concat()
}

pub fn allowing(host: &str, port: u16) -> Restrictions {
    Restrictions {
        hosts: vec![format!("{host}:{port}")],
        ..Restrictions::default()
    }
}

fn mix_fetches_and_updates() {
    let project = Project::bare_with(|_| Policy::default());
    let repository = project.outside("dep");
    fs::create_dir(&repository).unwrap();
    let served = repository.clone();
    let (port, _) = server(move |stream| serve_git(&served, stream));
    let deps = format!(r#"[{{:dep, git: "http://127.0.0.1:{port}/dep.git"}}]"#);
    let mixfile = format!(
        "defmodule P do\nuse Mix.Project\ndef project, do: [app: :p, version: \"0.1.0\", deps: {deps}]\nend"
    );
    project.put("mix.exs", &mixfile);
    let rules = allowing("127.0.0.1", port);
    for argv in [
        json!(["mix", "deps.get"]),
        json!(["mix", "deps.update", "dep"]),
    ] {
        fs::write(repository.join("version"), argv.to_string()).unwrap();
        let commit =
            "git init -q && git add . && git -c user.name=a -c user.email=a@a.test commit -qm a";
        let made = Command::new("sh")
            .args(["-c", commit])
            .env_clear()
            .current_dir(&repository)
            .output()
            .unwrap();
        assert!(made.status.success(), "{made:?}");
        let outcome = project.run_under(&rules, "run_command", json!({"argv": argv}));
        check_outcome(&outcome, ToolStatus::Ok, "mix.lock");
        assert_eq!(project.text("deps/dep/version"), argv.to_string());
        let first = &outcome.accesses[0];
        assert_eq!(
            [&first.operation, &first.path, &first.decision],
            ["connect", &rules.hosts[0], "allowed"]
        );
    }
    check_outcome(
        &project.shell(&rules, "echo > deps/dep/.git/config"),
        ToolStatus::Failed,
        "Read-only",
    );
}

fn nothing_else_is_reached() {
    let project = Project::bare_with(|_| Policy::default());
    let ((port, count), (other, other_count)) = (server(greet), server(greet));
    let rules = allowing("127.0.0.1", port);
    for (options, port, reason) in [
        ("", other, "list of hosts"),
        ("--proxytunnel", other, "list of hosts"),
        ("--proxytunnel", port, "TLS ClientHello"),
        ("-X PUT", port, "limited to GET, HEAD and git fetch"),
    ] {
        let outcome = project.shell(
            &rules,
            &format!("curl -sf {options} http://127.0.0.1:{port}"),
        );
        check_outcome(&outcome, ToolStatus::Failed, reason);
        assert_eq!(denied(&outcome), [format!("connect 127.0.0.1:{port}")]);
    }
    let fetch = format!("curl -sf http://127.0.0.1:{port}");
    check_outcome(
        &project.shell(&rules, &format!("{fetch} --noproxy '*'")),
        ToolStatus::Failed,
        "exit 7",
    );
    check_outcome(&project.shell(&rules, &fetch), ToolStatus::Ok, "welcome");
    check_outcome(
        &project.shell(&Restrictions::default(), &fetch),
        ToolStatus::Failed,
        "exit 7",
    );
    assert_eq!(
        [count, other_count].map(|count| count.load(Ordering::SeqCst)),
        [1, 0]
    );
}

fn tunnels_are_for_their_host() {
    let project = Project::bare_with(|_| Policy::default());
    let (port, count) = server(greet);
    for (name, passes) in [
        ("other.test", false),
        ("127.0.0.1", false),
        ("localhost", true),
    ] {
        let script =
            format!("curl -s --noproxy '' --connect-to ::localhost:{port} https://{name}:{port}");
        let outcome = project.shell(&allowing("localhost", port), &script);
        assert_eq!(
            outcome.output.contains("does not name this host"),
            !passes,
            "{outcome:?}"
        );
        assert_eq!(count.load(Ordering::SeqCst), usize::from(passes));
    }
}

fn quotas_hold() {
    let (port, _) = server(greet);
    for (limits, words) in [
        (json!({"connections": 2}), "limit of 2 connections"),
        (json!({"sent_bytes": 250}), "limit of 250 bytes sent"),
        (json!({"received_bytes": 60}), "limit of 60 bytes received"),
    ] {
        let limits = serde_json::from_value(limits).unwrap();
        let project = Project::bare_with(|_| Policy {
            limits,
            ..Policy::default()
        });
        let script = format!("curl -sf -A test 'http://127.0.0.1:{port}/[1-4]'");
        let outcome = project.shell(&allowing("127.0.0.1", port), &script);
        check_outcome(&outcome, ToolStatus::Failed, words);
        assert_eq!(outcome.output.matches("welcome").count(), 2, "{outcome:?}");
    }
}

fn lesser_tiers_fail_closed() {
    let (port, count) = server(greet);
    let (mut rules, fetch) = (
        allowing("127.0.0.1", port),
        format!("curl -s http://127.0.0.1:{port}"),
    );
    let [open, landlock] = [Tier::Unsandboxed, Tier::Landlock].map(|tier| {
        Project::bare_with(|_| Policy {
            sandbox: Some(tier),
            allow_unsandboxed: true,
            ..Policy::default()
        })
    });
    check_outcome(
        &open.shell(&rules, &fetch),
        ToolStatus::Denied,
        "needs a sandbox",
    );
    assert_eq!(count.load(Ordering::SeqCst), 0);
    rules.unwritable.push(PathRule {
        paths: vec!["ci".into()],
        except: Vec::new(),
        explanation: String::new(),
    });
    check_outcome(
        &landlock.shell(&rules, "true"),
        ToolStatus::Denied,
        "need bubblewrap",
    );
}
