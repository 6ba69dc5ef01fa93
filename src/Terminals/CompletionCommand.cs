using System.CommandLine;

namespace RaftKv.Terminals;

/// <summary>
/// <c>completion</c>: prints a script for a shell. The script asks the program for the candidates, with the directive
/// <c>[suggest]</c> of System.CommandLine, so it stays correct after an upgrade.
/// </summary>
internal static class CompletionCommand
{
    private const string Bash = """
        _PROGRAM() {
            local line=${COMP_LINE:0:COMP_POINT} word
            line=${line#*"$1" }
            COMPREPLY=()
            while IFS= read -r word; do
                [[ $word == "$2"* && $word != /? && $word != '-?' ]] && COMPREPLY+=("$word")
            done < <("${1/#\~/$HOME}" "[suggest:${#line}]" "$line" 2>/dev/null)
        }
        complete -o default -F _PROGRAM PROGRAM
        """;

    private const string Zsh = """
        #compdef PROGRAM
        _PROGRAM() {
            local line="${words[2,CURRENT]}"
            local -a found=(${(f)"$(${~words[1]} "[suggest:${#line}]" "$line" 2>/dev/null)"})
            compadd -- ${found:#(/?|-\?)} || _files
        }
        compdef _PROGRAM PROGRAM
        """;

    private const string Fish = """
        function __PROGRAM_candidates
            set -l parts (commandline --current-process --cut-at-cursor | string split --max 1 ' ')
            set -l position (string length -- "$parts[2]")
            PROGRAM "[suggest:$position]" "$parts[2]" 2>/dev/null | string match --invert --regex '^(/.|-\?|)$'
        end
        complete --command PROGRAM --arguments '(__PROGRAM_candidates)'
        """;

    /// <param name="program">The name of the installed program.</param>
    public static Command Create(string program)
    {
        var shell = new Argument<string>("SHELL") { Description = "bash, zsh or fish." };
        shell.AcceptOnlyFromAmong("bash", "zsh", "fish");
        var command = new Command("completion", "Print the script that completes commands and options in a shell.")
        {
            shell,
        };
        command.SetAction(parsed =>
        {
            var script = parsed.GetValue(shell) switch
            {
                "bash" => Bash,
                "zsh" => Zsh,
                _ => Fish,
            };
            parsed.InvocationConfiguration.Output.WriteLine(
                script.Replace("PROGRAM", program, StringComparison.Ordinal));
        });
        return command;
    }
}
