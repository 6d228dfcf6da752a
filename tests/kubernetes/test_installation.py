"""The install script and the check of library versions, on small stand-ins for the programs."""
import os
import shutil
import subprocess
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread
from unittest import TestCase

from shell import ROOT, attempt, refused, run

NOBODY = 65534


class QuietFiles(SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        pass


class InstallScript(TestCase):
    def setUp(self) -> None:
        self.top = Path(self.enterContext(TemporaryDirectory()))
        self.home = self.top / "my home"
        self.bin = self.home / ".local/bin"
        self.release = self.top / "release"
        run(f"cd {self.top}; mkdir release; chmod 755 .; mkdir -m777 'my home'; install /dev/stdin uname",
            '#!/bin/sh\ncase $1 in -s) echo "${SYSTEM% *}" ;; -m) echo "${SYSTEM#* }" ;; esac')
        server = self.enterContext(HTTPServer(("127.0.0.1", 0), partial(QuietFiles, directory=str(self.release))))
        Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        self.address = f"http://127.0.0.1:{server.server_port}"
        self.publish("1.0.0")

    def test_each_machine_gets_its_archive(self) -> None:
        for machine in ("x86_64", "aarch64"):
            ran = self.install(self.address + "/", system=f"Linux {machine}")
            self.assertIn(f"installed aiex 1.0.0 {machine} in {self.bin}", ran.stdout, ran.stderr)
            self.assertIn("export PATH=", ran.stdout)
        self.assertTrue((self.home / ".local/share/man/aiex.1").exists())

    def test_a_directory_is_installed_into_another_prefix(self) -> None:
        self.assertEqual(self.install("../release", "tools").returncode, 0)
        self.assertCountEqual(os.listdir(self.home / "tools/bin"), ["aiex", "aiex-node"])

    def test_an_upgrade_replaces_a_running_program(self) -> None:
        self.install(self.address)
        shutil.copyfile("/bin/sh", self.bin / "aiex-node")
        self.publish("1.1.0-rc.1")
        with subprocess.Popen([self.bin / "aiex-node"], stdin=subprocess.PIPE):
            self.assertEqual(self.install(self.address).returncode, 0)
        self.assertIn("1.1.0-rc.1", run(f"'{self.bin}/aiex-node'"))

    def test_a_bad_release_leaves_the_installed_one(self) -> None:
        self.install(self.address)
        for damage, node, words in [("truncate -s -1 *.gz", "", "does not match its checksum"),
                                    ("rm *.gz", "", "cannot get"),
                                    ("rm SHA256SUMS", "", "cannot get"),
                                    ("echo '<html>' > SHA256SUMS", "", "not a list of checksums"),
                                    ("sed -i p SHA256SUMS", "", "several archives"),
                                    ("truncate -s 50 *.gz; sha256sum *.gz > SHA256SUMS", "", "cannot unpack"),
                                    ("", "exit 1", "aiex-node does not start")]:
            self.publish("2.0.0", node)
            run(f"cd {self.release}; {damage}")
            self.check_error(self.install(self.address), words)
            self.assertIn("1.0.0", (self.bin / "aiex").read_text())
            self.assertCountEqual(os.listdir(self.bin), ["aiex", "aiex-node"])

    def test_what_cannot_work_is_named(self) -> None:
        self.check_error(self.install(self.address, system="Darwin arm64"), "no archive for aarch64-apple-darwin")
        self.check_error(self.install(self.address.replace("http", "ftp")), "not an https:// address")
        (self.top / "closed").mkdir(0o555)
        self.check_error(self.install(self.address, "../closed"), "cannot write to")
        for arguments in ([], [""], ["--prefix", "a"], [self.address, "--prefix=a"], [self.address, "a", "b"]):
            ran = self.install(*arguments)
            self.assertEqual((ran.returncode, ran.stderr[:6]), (2, "usage:"))

    def publish(self, version: str, end_of_node: str = "") -> None:
        run(f"""cd {self.release}; rm -rf ./*
          for machine in aarch64 x86_64; do
            name=aiex-{version}-$machine-linux-gnu
            printf '#!/bin/sh\necho aiex {version} %s\n' $machine | install -D /dev/stdin $name/bin/aiex
            cp $name/bin/aiex $name/bin/aiex-node; echo {end_of_node} >> $name/bin/aiex-node
            install -D /dev/null $name/share/man/aiex.1; tar -czf $name.tar.gz $name
          done
          sha256sum *.gz > SHA256SUMS; chmod -R a+rX .""")

    def install(self, *arguments: str, system: str = "Linux x86_64") -> subprocess.CompletedProcess[str]:
        """Pipes the script to sh, never as root."""
        user = NOBODY if os.geteuid() == 0 else None
        return subprocess.run(["sh", "-s", "--", *arguments], input=(ROOT / "packaging/install.sh").read_text(),
                              env={"HOME": str(self.home), "PATH": f"{self.top}:/usr/bin:/bin", "SYSTEM": system},
                              cwd=self.home, user=user, group=user, capture_output=True, text=True, timeout=60)

    def check_error(self, ran: subprocess.CompletedProcess[str], words: str) -> None:
        self.assertEqual(ran.returncode, 1, ran.stderr)
        self.assertRegex(ran.stderr, f"error: .*{words}.*\nhint: ")


class LibraryVersions(TestCase):
    def test_only_versions_of_the_oldest_system_pass(self) -> None:
        top = self.enterContext(TemporaryDirectory())
        run(f"""cd {top}; cc -fPIC -xc -c -o library.o - <<< 'void old(void) {{}} void new(void) {{}}'
          cc -fPIC -xc -c -o program.o - <<< 'void old(void), new(void); void _start(void) {{ old(); new(); }}'""")
        for version, code in [("GLIBC_2.9", 0), ("GLIBC_2.36", 0), ("GLIBC_2.37", 1), ("GLIBCXX_3.4.30", 0),
                              ("GLIBCXX_3.4.31", 1), ("CXXABI_1.3.15", 1), ("GLIBC_ABI_GNU2_TLS", 1)]:
            run(f"""cd {top}; echo 'GLIBC_2.4 {{ old; }}; {version} {{ new; }};' > versions
              ld -shared --version-script versions -o library.so library.o; ld -o program program.o library.so""")
            self.assertIn(version, run(f"packaging/library_versions {top}/program"))
            checked = attempt(f"packaging/library_versions --check {top}/program")
            self.assertEqual((checked.returncode, version in checked.stderr), (code, bool(code)), version)

    def test_a_file_that_is_not_a_program_fails(self) -> None:
        refused("packaging/library_versions --check README.md", "Not an ELF file")
