"""The tiny project: numbers that reach its tests, each by another way."""
import re
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

Tree = dict[str, bytes]

# Every test wants less than 50. So RAISED is harmless alone, and fails where a test adds two of them.
USUAL, RAISED, BROKEN = 10, 30, 90
MOVED_FROM, MOVED_TO = "test/price_test.exs", "test/cost_test.exs"
LOCK = "mix.lock"
SUBMODULE = "tariffs"
FILTER = "rot13"


class Shape(Enum):
    """What is unusual about a repository. Each shape adds numbers that reach a test in its own way."""
    PLAIN = "plain"
    SUBFOLDER = "project in a subfolder"
    SUBMODULE = "submodule"
    FILTER = "Git filter"
    PARAMETERS = "parameterised test"


@dataclass(frozen=True)
class Number:
    """The two digits after `prefix` in the file at `path`."""
    kind: str
    path: str
    prefix: str

    def set(self, tree: Tree, value: int) -> Tree:
        prefix = self.prefix.encode()
        return tree | {self.path: re.sub(re.escape(prefix) + rb"\d\d", b"%s%d" % (prefix, value), tree[self.path])}


NET = Number("code", "lib/price.ex", "net, do: ")
TIP = Number("code", "lib/price.ex", "tip, do: ")
TAX = Number("code", "lib/tax.ex", "rate, do: ")
BINARY = Number("binary file", "data/weight.bin", "weight ")
VENDORED = Number("path dependency", "vendor/post/lib/post.ex", "fee, do: ")
NUMBERS = [
    NET, TIP, TAX, BINARY,
    Number("data read by a test", "data/stock.txt", "stock "),
    Number("data compiled in", "data/duty.txt", "duty "),
    Number("file read by config", "LIMIT", "limit "),
    Number("configuration", "config/config.exs", "days: "),
    Number("prose", "README.md", "Founded in 20"),
]
IN_SUBMODULE = Number("file in a submodule", f"{SUBMODULE}/toll.txt", "toll ")
NUMBERS_OF_SHAPE = {
    Shape.PLAIN: [],
    Shape.SUBFOLDER: [Number("sibling read by a test", "../rates/toll.txt", "toll "),
                      Number("sibling compiled in", "../FEE", "fee ")],
    Shape.SUBMODULE: [IN_SUBMODULE],
    Shape.FILTER: [Number("file behind a filter", "data/toll.txt", "toll ")],
    Shape.PARAMETERS: [Number("data of a parameter", f"data/{land}.txt", "vat ") for land in ("de", "fr")],
}


def shaped(shape: Shape) -> Tree:
    """Returns the green project without a dependency, with the files of this shape."""
    numbers = NUMBERS_OF_SHAPE[shape]
    tree = project(None) | {number.path: f"{number.prefix}{USUAL}\n".encode() for number in numbers}
    toll = f'Price.parse(File.read!("{numbers[0].path}"))'
    match shape:
        case Shape.SUBFOLDER:
            tree["lib/fee.ex"] = module(
                "Fee", '@external_resource "../FEE"', '@text File.read!("../FEE")', "", "def text, do: @text")
            tree["test/toll_test.exs"] = tests("TollTest", toll=toll, fee="Price.parse(Fee.text())")
        case Shape.SUBMODULE:
            tree[".gitmodules"] = f'[submodule "{SUBMODULE}"]\n\tpath = {SUBMODULE}\n\turl = ./{SUBMODULE}\n'.encode()
            tree["test/toll_test.exs"] = tests("TollTest", toll=toll)
        case Shape.FILTER:
            tree[".gitattributes"] = f"{numbers[0].path} filter={FILTER}\n".encode()
            tree["test/toll_test.exs"] = tests("TollTest", toll=toll)
        case Shape.PARAMETERS:
            tree["test/vat_test.exs"] = module(
                "VatTest", "use ExUnit.Case, parameterize: [%{land: :de}, %{land: :fr}]", "",
                'test "vat", %{land: land} do', '  assert Price.parse(File.read!("data/#{land}.txt")) < 50', "end")
    return tree


def is_sibling(path: str) -> bool:
    return path.startswith("../")


def project(dependency: str | None) -> Tree:
    """Returns the green project. `dependency` is the source of `:post`, as `mix.exs` spells it."""
    dependencies = f"{{:post, {dependency}}}" if dependency else ""
    postage = {"postage": "Post.fee()"} if dependency else {}
    return {
        ".formatter.exs": b'[inputs: ["{config,lib,test}/**/*.{ex,exs}"]]\n',
        ".gitignore": b"_build/\n/deps/\n/tmp/\n",
        "LIMIT": b"limit 10\n",
        "README.md": b"# Shop\n\nFounded in 2010.\n",
        "config/config.exs": b'import Config\n\nconfig :shop, days: 10\nconfig :shop, limit: File.read!("LIMIT")\n',
        "data/duty.txt": b"duty 10\n",
        "data/stock.txt": b"stock 10\n",
        "data/weight.bin": b"\x00\xff weight 10\n",
        # The two numbers are far enough apart for the edits of two authors to merge.
        "lib/price.ex": module(
            "Price", "def net, do: 10", "", "def gross, do: net() + Tax.rate()", "", "def parse(text) do",
            "  text |> binary_part(byte_size(text) - 3, 2) |> String.to_integer()", "end", "", "def tip, do: 10"),
        "lib/tax.ex": module(
            "Tax", '@external_resource "data/duty.txt"', '@duty File.read!("data/duty.txt")', "",
            "def duty, do: @duty", "def rate, do: 10"),
        "mix.exs": mix_project("shop", dependencies),
        "test/test_helper.exs": b"ExUnit.start()\n",
        MOVED_FROM: tests("PriceTest", gross="Price.gross()", tip="Price.tip()"),
        "test/data_test.exs": tests("DataTest", stock='Price.parse(File.read!("data/stock.txt"))',
                                    weight='Price.parse(File.read!("data/weight.bin"))'),
        "test/terms_test.exs": tests("TermsTest", duty="Price.parse(Tax.duty())",
                                     limit="Price.parse(Application.get_env(:shop, :limit))",
                                     days="Application.get_env(:shop, :days)", **postage),
    }


def post(fee: int) -> Tree:
    """Returns the dependency."""
    return {"mix.exs": mix_project("post", ""), "lib/post.ex": module("Post", f"def fee, do: {fee}")}


def write_tree(root: Path, tree: Tree) -> None:
    for path, content in tree.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_bytes(content)


def differing(one: Tree, other: Tree) -> list[str]:
    return sorted(path for path in one | other if one.get(path) != other.get(path))


def mix_project(name: str, dependencies: str) -> bytes:
    return module(f"{name.title()}.MixProject", "use Mix.Project",
                  f'def project, do: [app: :{name}, version: "0.1.0", deps: [{dependencies}]]')


def tests(name: str, **expressions: str) -> bytes:
    lines = ["use ExUnit.Case"]
    for title, expression in expressions.items():
        lines += ["", f'test "{title}" do', f"  assert {expression} < 50", "end"]
    return module(name, *lines)


def module(name: str, *lines: str) -> bytes:
    body = "".join(f"  {line}\n" if line else "\n" for line in lines)
    return f"defmodule {name} do\n{body}end\n".encode()
