using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Takes the real clock out of the SQL of one session. Keywords such as CURRENT_TIMESTAMP become calls of the functions
/// in functions.sql, and time-outs get the names of <see cref="SessionTimeouts"/>.
/// </summary>
/// <param name="clock">The clock of the server.</param>
internal sealed partial class SqlRewriter(SimTime clock)
{
    /// <summary>The extensions that the simulator installs although they need a superuser, as a pattern.</summary>
    public const string Extensions = "amcheck|autoinc|bloom|dict_xsyn|earthdistance|insert_username|intagg"
        + "|pg_buffercache|pg_freespacemap|pg_prewarm|pg_stat_statements|pg_visibility|pgrowlocks|pgstattuple|refint"
        + "|sslinfo|vector";

    private const string Timeouts =
        $"{SessionTimeouts.OfStatement}|{SessionTimeouts.OfLock}|{SessionTimeouts.OfIdleTransaction}";

    private const string Amount = SessionTimeouts.Amount;
    private const string StatementStart = @"(?<=(^|;|\*/|--[^\n]*\n|\b(BEGIN|THEN|ELSE|LOOP)\s)\s*)";
    private const string TimeType = @"(TIMESTAMP(TZ)?(\s*\(\d\))?(\s+WITH(OUT)?\s+TIME\s+ZONE)?|DATE)";
    private const string Moment = @"'\(?(?<moment>now|today|tomorrow|yesterday)(\(\))?\)?'";

    private const RegexOptions Syntax = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.Singleline | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;

    /// <summary>Rewrites the options of a connection, such as <c>-c lock_timeout=5s</c>.</summary>
    public static string RewriteOptions(string options) => Option().Replace(options, WithPrefix);

    /// <summary>Rewrites the SQL in a message Query or Parse. Other messages stay as they are.</summary>
    public byte[] Rewrite(byte[] message)
    {
        if ((char)message[0] is not ('Q' or 'P'))
            return message;
        // Parse has the name of the statement before the SQL, and the types of its parameters after it.
        var index = message[0] == 'P' ? 1 : 0;
        var parts = Wire.Text(message.AsSpan(Wire.Header)).Split('\0', index + 2);
        if (parts.Length > index)
            parts[index] = Token().Replace(parts[index], match => Rewrite(match, isInFunction: false));
        return Wire.Message((char)message[0], string.Join('\0', parts));
    }

    private string Rewrite(Match match, bool isInFunction)
    {
        var groups = match.Groups;
        if (groups["clock"].Success)
            return $"pg_catalog.\"{Lower(groups["clock"].Value)}\"{(groups["digits"].Success ? "" : "()")}";
        if (groups["function"].Success)
        {
            var body = Token().Replace(groups["body"].Value, inner => Rewrite(inner, isInFunction: true));
            return $"{groups["function"]}{groups["tag"]}{body}{groups["tag"]}";
        }

        // The server converts such a literal when it parses the statement: in a function, at its call.
        if (groups["moment"].Success && !isInFunction)
            return Literal(Lower(groups["moment"].Value));
        if (groups["extension"].Success)
            return Install(groups);
        return groups["name"].Success ? WithPrefix(match) : match.Value;
    }

    private string Literal(string moment)
    {
        var now = clock.GetUtcNow().UtcDateTime;
        var time = moment switch
        {
            "today" => now.Date,
            "tomorrow" => now.Date.AddDays(1),
            "yesterday" => now.Date.AddDays(-1),
            _ => now,
        };
        return string.Create(CultureInfo.InvariantCulture, $"'{time:yyyy-MM-dd HH:mm:ss.ffffff}+00'");
    }

    private static string Install(GroupCollection groups)
    {
        return $"CALL pg_catalog.simulated_extension('{Lower(groups["extension"].Value)}', "
            + $"{groups["mayExist"].Success}, {Text("schema")}, {Text("version")}, {groups["cascade"].Success})";

        string Text(string name) => groups[name].Success ? $"'{groups[name].Value}'" : "NULL";
    }

    private static string WithPrefix(Match match) =>
        match.Value.Insert(match.Groups["name"].Index - match.Index, SessionTimeouts.Prefix);

    private static string Lower(string word) => string.Concat(word.Select(char.ToLowerInvariant));

    [GeneratedRegex($@"\b(?<name>{Timeouts})={Amount}(?!\S)", Syntax)]
    private static partial Regex Option();

    /// <summary>Matches comments, quoted texts and other words, too, so that nothing inside them changes.</summary>
    [GeneratedRegex(
        $$"""
        (?=') ((?<=\b{{TimeType}}\s+((NOT\s+)?NULL\s+)?(DEFAULT\s+)?) {{Moment}}
            | {{Moment}} (?=\s*::\s*{{TimeType}}\b))
        | --[^\n]* | /\*.*?\*/ | E'([^'\\]|\\.|'')*' | '[^']*' | "[^"]*"
        | (?<function>(AS|DO(\s+LANGUAGE\s+\w+)?)\s+)? (?<tag>\$([a-z_]\w*)?\$) (?<body>.*?) \k<tag>
        | (?=SET\s) {{StatementStart}} SET\s+ ((LOCAL|SESSION)\s+)? (?<name>{{Timeouts}})
            (\s*=\s*|\s+TO\s+) ('{{Amount}}'|(?<amount>\d{1,10})(?![\w.]))
        | (?=[SRD]) {{StatementStart}} (RESET\s+(?<name>{{Timeouts}})\b
            | SET\s+((LOCAL|SESSION)\s+)?(?<name>{{Timeouts}})(\s*=\s*|\s+TO\s+)DEFAULT\b)
        | SHOW\s+(?<name>{{Timeouts}})\b
        | CREATE\s+EXTENSION\s+ (?<mayExist>IF\s+NOT\s+EXISTS\s+)? "?(?<extension>{{Extensions}})\b"? (\s+WITH\b)?
            (\s+SCHEMA\s+(?<schema>\w+|"[^"']+") | \s+VERSION\s+['"]?(?<version>[\w.]+)['"]? | \s+(?<cascade>CASCADE))*
        | (?<!\.|\bAS\s+) (?<clock>CURRENT_(TIMESTAMP|TIME|DATE)|LOCALTIME(STAMP)?) (?![\w$\x80-\xff])
            (?=(?<digits>\s*\()?)
        | [\w\x80-\xff][\w$\x80-\xff]*
        """,
        Syntax)]
    private static partial Regex Token();
}
