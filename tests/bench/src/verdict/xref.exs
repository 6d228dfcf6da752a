# Prints the calls between the modules of one `ebin` directory, as OTP's xref finds them.
# Those whose function is known only at run time have no callee.
[ebin] = System.argv()
{:ok, server} = :xref.start(xref_mode: :functions)
{:ok, _} = :xref.add_directory(server, to_charlist(ebin), warnings: false)
{:ok, calls} = :xref.q(server, ~c"(E - UC) ||| AM")

for {{from, caller, given}, {to, name, arity}} <- calls,
    do: IO.puts(Enum.join([inspect(from), caller, given, inspect(to), name, arity], "\t"))
