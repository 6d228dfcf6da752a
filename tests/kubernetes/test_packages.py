"""What a release hands out works outside of the checkout."""
import json
import os
import tomllib
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import TestCase

from shell import ROOT, run

VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]


class Packages(TestCase):
    def setUp(self) -> None:
        self.programs = Path(os.environ["CARGO_TARGET_DIR"], "debug")

    def test_all_have_one_version(self) -> None:
        for file, line in [("helm/Chart.yaml", "\nversion: {0}\nappVersion: {0}\n"), ("cli/elixir/mix.exs", '@version "{}"'),
                           ("packaging/Containerfile", "image.version={}\n"), ("CHANGELOG.md", "\n## {}"),
                           ("packaging/Containerfile.worker", "AIEX=localhost/aiex:{}\n")]:
            self.assertIn(line.format(VERSION), (ROOT / file).read_text(), file)

    def test_the_description_of_http_is_valid_openapi(self) -> None:
        document = run(f"{self.programs}/aiex-node --print-openapi")
        run("openapi-spec-validator -", document)
        self.assertEqual(set(json.loads(document)["paths"]["/v1/models/{model}"]), {"get", "post"})

    def test_archive_and_hex_package_do_the_main_job_in_an_empty_home(self) -> None:
        home = self.enterContext(TemporaryDirectory())
        # At the usual level, compressing the debug programs takes most of a minute.
        run(f"install -s -D -t {home}/programs {self.programs}/aiex{{,-node}}; packaging/release {home}/programs {home}/release",
            DPKG_DEB_COMPRESSOR_LEVEL="1")
        said = run("""cd ~/release; sha256sum --check SHA256SUMS; dpkg-deb --contents *.deb
          cd; rm -r programs; mkdir package; unset "${!XDG_@}"; PATH=~/.local/bin:$PATH
          sh release/install.sh release; cat release/*-requirements.txt
          tar -xOf release/*-hex.tar contents.tar.gz | tar -xz -C package
          mix new shop; cd shop; sed -i 's|# {:dep_from_hexpm.*|{:aiex, path: "../package", runtime: false}|' mix.exs
          trap 'aiex stop local' EXIT
          mix ai.explain Shop; aiex version --check""", HOME=home, LANG="C.UTF-8")
        for words in ("lib/shop.ex:", "are compatible", "./usr/bin/aiex-node", "man1/aiex.1.gz", "completions/aiex",
                      "install.sh: OK", "aiex-node needs GLIBC"):
            self.assertIn(words, said)
        bill = json.loads(Path(home, f"release/aiex-{VERSION}.cdx.json").read_text())
        self.assertLessEqual({"librocksdb-sys", "libc6"}, {part["name"] for part in bill["components"]})
