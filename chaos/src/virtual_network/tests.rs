//! Rules are seen to bite: small processes in the nodes' namespaces try to hear each other.

use super::*;
use crate::namespaces;
use std::io::{BufRead as _, BufReader, Read as _};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::path::Path;
use std::process::Child;
use std::time::Duration;

const ROLE: &str = "AIEX_CHAOS_ROLE";
const PORT: u16 = 99;
/// How long an answer is waited for; the network is this machine's memory.
const PATIENCE: Duration = Duration::from_millis(400);

#[test]
fn rules_replace_each_other_in_one_transaction() {
    let cut = Drop {
        way: (0, 2),
        traffic: Traffic::Gossip,
        percent: 20,
    };
    let text = ruleset(&[cut]);
    assert!(text.contains("delete table"), "{text}");
    let rule = "iifname port0 oifname port2 ip protocol udp numgen random mod 100 < 20 counter";
    assert!(text.contains(rule), "{text}");
}

/// Runs the tests below where they may build networks.
#[test]
fn every_rule_bites_and_heals() {
    let args = [
        "--exact",
        "virtual_network::tests::inside",
        "--ignored",
        "--nocapture",
    ];
    let output = namespaces::command(Path::new(""), args.map(Into::into))
        .unwrap()
        .output()
        .expect("unshare is missing; tests/setup installs it");
    let said = String::from_utf8_lossy(&output.stdout);
    let passed = output.status.success() && said.contains("1 passed");
    assert!(passed, "{said}{}", String::from_utf8_lossy(&output.stderr));
}

/// Not a test of its own: what happens in the enclosure.
#[test]
#[ignore = "runs only as the child of another test"]
fn inside() {
    if namespaces::scratch().is_none() {
        return;
    }
    let switch = Switch::build(3).unwrap();
    let mut echoes: Vec<Child> = (0..3).map(|node| start(node, "echo", &[])).collect();
    for echo in &mut echoes {
        assert_eq!(first_line(echo), "ready");
    }
    let drop = |way, traffic, percent| Drop {
        way,
        traffic,
        percent,
    };
    assert_eq!(heard(0, 1), "tcp udp", "before any rule");
    switch.apply(&[drop((0, 1), Traffic::All, 100)]).unwrap();
    assert_eq!(heard(0, 1), "", "no request arrives");
    assert_eq!(heard(1, 0), "", "no answer arrives");
    assert_eq!(heard(0, 2), "tcp udp", "others are not touched");
    assert!(switch.dropped().unwrap() > 0);
    switch.apply(&[drop((0, 1), Traffic::Gossip, 100)]).unwrap();
    assert_eq!(heard(0, 1), "tcp");
    switch
        .apply(&[drop((0, 1), Traffic::Streams, 100)])
        .unwrap();
    assert_eq!(heard(0, 1), "udp");
    switch.heal().unwrap();
    assert_eq!(
        (heard(0, 1).as_str(), switch.dropped().unwrap()),
        ("tcp udp", 0)
    );
    switch.apply(&[drop((2, 1), Traffic::All, 50)]).unwrap();
    let tries = 40;
    let arrived = (0..tries).filter(|_| heard_by_udp(CLIENT, 1)).count();
    assert_eq!(arrived, tries, "clients are never cut off");
    let lost = switch.dropped().unwrap();
    assert_eq!(lost, 0);
    let burst = start(2, "burst", &["1"]);
    assert!(burst.wait_with_output().unwrap().status.success());
    let lost = switch.dropped().unwrap();
    assert!((20..=80).contains(&lost), "{lost} of 100 packets lost");
    switch.heal().unwrap();
    switch.slow(1, 100).unwrap();
    let burst = start(2, "burst", &["1"]);
    assert!(burst.wait_with_output().unwrap().status.success());
    assert!(switch.speed_up(1).unwrap() > 0, "nobody waited");
    assert_eq!(heard(0, 1), "tcp udp");
    for mut echo in echoes {
        echo.kill().unwrap();
        echo.wait().unwrap();
    }
}

/// Not a test of its own: a process in the namespace of a node.
#[test]
#[ignore = "runs only as the child of another test"]
fn role() {
    let Some(role) = std::env::var_os(ROLE) else {
        return;
    };
    let role = role.into_string().unwrap();
    let mut words = role.split(' ');
    let (name, mut number) = (words.next().unwrap(), || {
        words.next().unwrap().parse().unwrap()
    });
    match name {
        "echo" => echo(),
        "hear" => println!("\nheard {}", reach(Switch::address(number()))),
        "burst" => {
            let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
            let to = SocketAddr::from((Switch::address(number()), PORT));
            // Eight seconds of a slow link, so that packets wait even if this process is paused between them.
            for _ in 0..100 {
                socket.send_to(&[0; 1000], to).unwrap();
            }
        }
        other => panic!("no role {other}"),
    }
}

fn start(node: usize, role: &str, args: &[&str]) -> Child {
    Switch::command(node, std::env::current_exe().unwrap())
        .args([
            "--exact",
            "virtual_network::tests::role",
            "--ignored",
            "--nocapture",
        ])
        .env(ROLE, [&[role], args].concat().join(" "))
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

fn echo() {
    let gossip = UdpSocket::bind(("0.0.0.0", PORT)).unwrap();
    let streams = TcpListener::bind(("0.0.0.0", PORT)).unwrap();
    std::thread::spawn(move || {
        let mut packet = [0; 8];
        while let Ok((size, from)) = gossip.recv_from(&mut packet) {
            let _ = gossip.send_to(&packet[..size], from);
        }
    });
    println!("\nready");
    for stream in streams.incoming().flatten() {
        let _ = (&stream).write_all(b"x");
    }
}

fn first_line(child: &mut Child) -> String {
    let lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
    let mut lines = lines.map_while(Result::ok);
    // the test harness speaks first
    lines.find(|line| line == "ready").unwrap_or_default()
}

/// Which of TCP and UDP get from one node to another and back.
fn heard(from: usize, by: usize) -> String {
    let child = start(from, "hear", &[&by.to_string()]);
    let said = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    let line = said.lines().find_map(|line| line.strip_prefix("heard "));
    line.unwrap_or_else(|| panic!("{said}")).trim().to_owned()
}

fn reach(address: Ipv4Addr) -> String {
    let to = SocketAddr::from((address, PORT));
    let tcp = TcpStream::connect_timeout(&to, PATIENCE).is_ok_and(|mut stream| {
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.read_exact(&mut [0]).is_ok()
    });
    let udp = echoed(UdpSocket::bind("0.0.0.0:0").unwrap(), to);
    let ways = [(tcp, "tcp"), (udp, "udp")].into_iter();
    let ways: Vec<&str> = ways
        .filter_map(|(open, name)| open.then_some(name))
        .collect();
    ways.join(" ")
}

fn heard_by_udp(from: Ipv4Addr, by: usize) -> bool {
    let socket = UdpSocket::bind((from, 0)).unwrap();
    echoed(socket, SocketAddr::from((Switch::address(by), PORT)))
}

fn echoed(socket: UdpSocket, to: SocketAddr) -> bool {
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    socket.send_to(b"x", to).unwrap();
    socket.recv(&mut [0]).is_ok()
}
