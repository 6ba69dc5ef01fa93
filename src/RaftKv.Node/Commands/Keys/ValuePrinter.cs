using System.CommandLine;
using System.Text;
using System.Text.Unicode;

namespace RaftKv.Node.Commands;

/// <summary>Prints a value as a line of text, or its raw bytes with <c>--raw</c>.</summary>
internal sealed class ValuePrinter
{
    private readonly Option<bool> _raw = new("--raw")
    {
        Description = "Print the value's bytes without a line end.",
    };

    public void AddTo(Command command)
    {
        command.Add(_raw);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_raw) && result.GetValue<bool>(JsonOutput.Flag))
                result.AddError("Give either --raw or --json.");
        });
    }

    /// <returns><see langword="false"/> if the value is not text and <c>--raw</c> is missing.</returns>
    public async Task<bool> PrintAsync(
        string key, ReadOnlyMemory<byte> value, ParseResult parsed, CancellationToken cancellationToken)
    {
        // The JSON of the command has the value already.
        if (JsonOutput.IsWanted(parsed))
            return true;
        var configuration = parsed.InvocationConfiguration;
        if (parsed.GetValue(_raw))
        {
            await using var bytes = Console.OpenStandardOutput();
            await bytes.WriteAsync(value, cancellationToken);
            return true;
        }

        if (!Utf8.IsValid(value.Span))
        {
            await configuration.Error.WriteLineAsync($"The value of '{key}' is not text. Use --raw.");
            return false;
        }

        await configuration.Output.WriteLineAsync(Encoding.UTF8.GetString(value.Span));
        return true;
    }
}
