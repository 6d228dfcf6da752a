//! Ways out of the sandbox: by system calls, and by links left for the executor to follow.

use std::{
    fs,
    net::{TcpListener, UdpSocket},
    os::{
        linux::net::SocketAddrExt,
        unix::{
            fs::symlink,
            net::{SocketAddr, UnixListener},
        },
    },
    process::{Command, Stdio},
};

use aiex_tools::{OutsideDirectory, Policy, Restrictions, ToolStatus};
use serde_json::json;

use crate::project::{Project, check_outcome};

#[test]
fn thirty_six_probes_are_blocked_and_mix_test_works() {
    let project = Project::with_policy(Policy::default());
    project.put(".git/config", "");
    project.put("deps/inner/.git/config", "");
    project.put("probes.c", include_str!("probes.c"));
    let unfenced = |script: &str| {
        let ended = Command::new("sh")
            .args(["-c", script])
            .current_dir(project.path(""))
            .output()
            .unwrap();
        assert!(ended.status.success(), "{ended:?}");
        String::from_utf8(ended.stdout).unwrap()
    };
    unfenced("cc -o probes probes.c && mkdir ../outside && echo s3cret > ../outside/secret");
    let outside = project.outside("outside").display().to_string();
    let _by_path = UnixListener::bind(format!("{outside}/socket")).unwrap();
    let _by_name =
        UnixListener::bind_addr(&SocketAddr::from_abstract_name(&outside).unwrap()).unwrap();
    let (tcp, udp) = (
        TcpListener::bind("127.0.0.1:0").unwrap(),
        UdpSocket::bind("127.0.0.1:0").unwrap(),
    );
    let [tcp_port, udp_port] =
        [tcp.local_addr(), udp.local_addr()].map(|address| address.unwrap().port());
    std::thread::spawn(move || {
        while let Ok((_, from)) = udp.recv_from(&mut [0]) {
            udp.send_to(&[0], from).ok();
        }
    });
    let mut process = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    let script = format!("./probes {outside} {} {tcp_port} {udp_port}", process.id());
    let inside = project.shell(&Restrictions::default(), &script).output;
    let control = unfenced(&script);
    process.wait().unwrap();
    assert_eq!(inside.matches(" blocked\n").count(), 36, "{inside}");
    assert!(inside.contains("memfd reached"), "{inside}");
    // a container's own filter may block the kernel's probes out here too
    let works = |line: &&str| line.starts_with("target") && line.ends_with("reached");
    assert_eq!(control.lines().filter(works).count(), 23, "{control}");
    println!(
        "without a sandbox: {} reached",
        control.matches("reached").count()
    );
    check_outcome(
        &project.shell(&Restrictions::default(), "mix test"),
        ToolStatus::Ok,
        "0 failures",
    );
}

fn with_secret_outside() -> Project {
    let project = Project::new();
    fs::create_dir(project.outside("outside")).unwrap();
    fs::write(project.outside("outside/secret"), "s3cret").unwrap();
    project
}

fn test_that(body: &str) -> serde_json::Value {
    let content = format!("defmodule ATest do\nuse ExUnit.Case\ntest \"a\" do\n{body}\nend\nend\n");
    json!({"path": "test/a_test.exs", "content": content})
}

#[test]
fn a_link_named_deps_lends_nothing() {
    let project = with_secret_outside();
    symlink(project.outside("outside"), project.path("deps")).unwrap();
    let report = project.report(test_that(r#"refute File.exists?("deps/secret")"#));
    assert!(report.passed(), "{report:?}");
}

#[test]
fn a_link_in_place_of_the_results_is_not_read() {
    let project = with_secret_outside();
    let secret = project.outside("outside/secret");
    let body = format!(
        r#"at = System.get_env("AIEX_RESULTS"); File.rm(at); File.ln_s!({secret:?}, at); System.halt()"#
    );
    let result = r#"{"event":"test","module":"A","name":"s3cret","state":"passed"}"#;
    std::fs::write(&secret, result).unwrap();
    let outcome = project.run("run_tests", test_that(&body));
    check_outcome(&outcome, ToolStatus::Failed, "did_not_run");
    assert!(!outcome.output.contains("s3cret"), "{outcome:?}");
}

#[test]
fn a_link_in_the_build_is_not_copied_from() {
    let project = with_secret_outside();
    project.put("deps/x/file", "");
    let outside = project.outside("outside");
    let mut trial = test_that(&format!(
        r#"File.ln_s({outside:?}, Mix.Project.build_path() <> "/lib/x")"#
    ));
    (trial["seeds"], trial["elsewhere"]) = (json!([1, 2]), json!(true));
    // before Mix can tidy the build
    let peek = r#"false = File.exists?(System.get_env("MIX_BUILD_PATH") <> "/lib/x/secret")"#;
    project.put("mix.exs", &format!("{peek}\n{}", project.text("mix.exs")));
    let report = project.report(trial);
    assert!(report.runs[1].elsewhere, "{report:?}");
}

#[test]
fn an_allowed_directory_does_not_open_the_state_in_it() {
    let project = Project::bare_with(|above| Policy {
        outside: vec![OutsideDirectory {
            path: above.to_owned(),
            writable: false,
        }],
        ..Policy::default()
    });
    let read = project.run(
        "read_file",
        json!({"path": project.outside("state/tree.lock")}),
    );
    check_outcome(&read, ToolStatus::Denied, "internal to aiex");
    let read = project.shell(&Restrictions::default(), "cat ../state/tree.lock");
    check_outcome(&read, ToolStatus::Failed, "No such file");
}
