using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>
/// Finds flags that the parser has taken for data. Keys and values may begin with dashes, so only a word that is
/// evidently meant as a flag counts, and none after <c>--</c>.
/// </summary>
internal static partial class StrayFlags
{
    private const string OfEveryEtcdctlCommand =
        "command-timeout debug dial-timeout discovery-srv discovery-srv-name hex insecure-discovery "
        + "insecure-skip-tls-verify insecure-transport keepalive-time keepalive-timeout password user write-out";

    /// <summary>One line for each flag in the arguments of a command, without its value, and with advice.</summary>
    public static IEnumerable<string> Find(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var data = command.Arguments.SelectMany(argument => parsed.GetResult(argument)?.Tokens ?? []).ToArray();
        var isData = data.ToHashSet<Token>(ReferenceEqualityComparer.Instance);
        return from token in parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
               where isData.Contains(token) && Shape().IsMatch(token.Value)
               let flag = token.Value.Split('=')[0]
               let advice = Advice(flag, command, isKey: ReferenceEquals(token, data[0]))
               where advice.Length > 0
               select $"{flag} is not an option of `{string.Join(' ', CommandHelp.Path(command))}`.{advice}";
    }

    /// <summary>Names what the first word that the parser does not know may stand for; empty if nothing.</summary>
    public static string Guess(ParseResult parsed) =>
        parsed is { UnmatchedTokens: [var word, ..], CommandResult.Command: var command }
            ? Spelling.Advice(word, Options(command).Concat<Symbol>(command.Subcommands).Select(each => each.Name))
                .TrimStart()
            : "";

    private static string Advice(string flag, Command command, bool isKey)
    {
        var name = flag.TrimStart('-');
        if (command.Arguments.FirstOrDefault(each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            is { } argument)
            return $" Give {argument.Name} without a flag.";
        // A value may well be the flag of some program.
        return isKey && OfEtcdctl(command.Name) is { } own && $"{own} {OfEveryEtcdctlCommand}".Split(' ').Contains(name)
            ? " It is a flag of etcdctl, which you can use at a node's etcd port."
            : Spelling.Advice(flag, Options(command).SelectMany(option => option.Aliases.Prepend(option.Name)));
    }

    private static IEnumerable<Option> Options(Command command) =>
        command.Options.Concat(command.Parents.OfType<Command>().SelectMany(Options).Where(option => option.Recursive));

    private static string? OfEtcdctl(string command) => command switch
    {
        "put" => "ignore-lease ignore-value prev-kv",
        "get" or "scan" => "consistency count-only from-key keys-only limit order prefix print-value-only rev sort-by",
        "delete" => "from-key prev-kv",
        _ => null,
    };

    /// <summary><c>--name</c>, <c>--name=value</c>, or Go's <c>-name=value</c>.</summary>
    [GeneratedRegex(@"^(--[A-Za-z][\w-]*(=|\z)|-[A-Za-z][\w-]*=)")]
    private static partial Regex Shape();
}
