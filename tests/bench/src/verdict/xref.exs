# Prints the calls between the modules of one `ebin` directory, as OTP's xref finds them.
[ebin] = System.argv()
{:ok, server} = :xref.start(xref_mode: :functions)
{:ok, _} = :xref.add_directory(server, to_charlist(ebin), warnings: false)
{:ok, calls} = :xref.q(server, ~c"E ||| AM")

for {{from, caller, given}, {to, name, arity}} <- calls,
    do: IO.puts(Enum.join([inspect(from), caller, given, inspect(to), name, arity], "\t"))
