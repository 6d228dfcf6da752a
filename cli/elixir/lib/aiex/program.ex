defmodule Aiex.Program do
  @moduledoc """
  Finds and installs the `aiex` executable.

  The lookup order is `AIEX_BINARY`, `config :aiex, binary: "/path/to/aiex"`, `PATH`, then `install_dir/0`. A configured
  path that does not exist is an error; there is no fallback.
  """

  alias Aiex.Error

  @doc """
  Returns the path of the executable, or an error that says how to install it.
  """
  @spec find() :: {:ok, Path.t()} | {:error, Error.t()}
  def find do
    case name() do
      {source, path} -> named(source, Path.expand(path))
      nil -> unnamed()
    end
  end

  @doc "Returns whether a path is configured, even one that does not exist."
  @spec named?() :: boolean()
  def named?, do: name() != nil

  defp name do
    named = [
      {"AIEX_BINARY", System.get_env("AIEX_BINARY")},
      {"config :aiex, binary:", Application.get_env(:aiex, :binary)}
    ]

    Enum.find(named, fn {_, path} -> path not in [nil, ""] end)
  end

  defp named(source, path) do
    if File.regular?(path) do
      {:ok, path}
    else
      {:error,
       missing("#{source} names #{path}, which is not a file", "correct the path, or unset it")}
    end
  end

  defp unnamed do
    own = Path.join(install_dir(), "aiex")

    cond do
      found = System.find_executable("aiex") -> {:ok, found}
      File.regular?(own) -> {:ok, own}
      true -> {:error, missing("the program aiex is not installed", how_to_install())}
    end
  end

  defp how_to_install do
    "run mix aiex.install_binary PATH|URL to install it in #{install_dir()}, add it to PATH, or set AIEX_BINARY"
  end

  defp missing(message, hint) do
    %Error{code: "no_program", message: message, hint: hint, exit_code: 1}
  end

  @doc "Returns the per-user directory that `mix aiex.install_binary` installs into."
  @spec install_dir() :: Path.t()
  def install_dir, do: :filename.basedir(:user_data, "aiex") |> to_string() |> Path.join("bin")

  @doc """
  Atomically installs an executable in `install_dir/0`, and returns its path and checksum.

  `expected` is the required SHA-256 in hexadecimal, or `nil` to skip the check.
  """
  @spec install(String.t(), binary(), String.t() | nil) ::
          {:ok, Path.t(), String.t()} | {:error, Error.t()}
  def install(name, content, expected) do
    sum = checksum(content)

    if expected in [nil, sum] do
      path = Path.join(install_dir(), name)
      # A running program cannot be written to, but its file can be replaced.
      new = path <> ".new"
      File.mkdir_p!(install_dir())
      File.write!(new, content)
      File.chmod!(new, 0o755)
      File.rename!(new, path)
      {:ok, path, sum}
    else
      {:error,
       %Error{
         code: "verification_failed",
         message: "#{name} has the checksum #{sum}, not #{expected}",
         hint: "the file is corrupt or a different version; nothing was installed",
         exit_code: 6
       }}
    end
  end

  @doc """
  Returns the SHA-256 of `content`, as `sha256sum` prints it.

      iex> Aiex.Program.checksum("abc")
      "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
  """
  @spec checksum(binary()) :: String.t()
  def checksum(content), do: :crypto.hash(:sha256, content) |> Base.encode16(case: :lower)
end
