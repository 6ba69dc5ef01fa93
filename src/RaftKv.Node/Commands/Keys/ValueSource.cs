using System.Buffers;
using System.CommandLine;
using System.IO.Pipelines;
using System.Text;
using RaftKv.KeyValue;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>A value from the command line, a file or standard input.</summary>
internal sealed class ValueSource
{
    private readonly Argument<string> _text = ClientOptions.Text("VALUE", "The value, as text.");

    private readonly Option<string?> _file = new("--value-file")
    {
        Description = "Read the value from this file, byte for byte; - is standard input.",
        HelpName = "FILE",
    };

    /// <summary>Adds the argument and the option to a command. The user must give exactly one of them.</summary>
    public void AddTo(Command command)
    {
        var key = command.Arguments[0];
        _text.Arity = ArgumentArity.ZeroOrOne;
        command.Add(_text);
        command.Add(_file);
        command.Validators.Add(result =>
        {
            var isText = result.GetResult(_text) is { Tokens.Count: > 0 };
            // If the key is missing, the parser reports that instead.
            if (result.GetResult(key) is { Tokens.Count: > 0 }
                && isText == result.GetResult(_file) is not null)
                result.AddError("Give either VALUE or --value-file FILE.");
        });
    }

    /// <summary>Reads the value.</summary>
    /// <exception cref="UsageException">The file does not exist, or exceeds every limit of a value.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public async Task<byte[]> ReadAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var file = parsed.GetValue(_file);
        if (file is null)
            return Encoding.UTF8.GetBytes(parsed.GetValue(_text)!);
        if (file != "-" && !File.Exists(file))
            throw new UsageException($"--value-file {file}: there is no such file.");
        await using var input = file == "-" ? Console.OpenStandardInput() : File.OpenRead(file);
        var reader = PipeReader.Create(input, new StreamPipeReaderOptions(leaveOpen: true));
        var read = await reader.ReadAtLeastAsync(KvLimits.HighestValueBytes + 1, cancellationToken);
        var value = read.Buffer.Length <= KvLimits.HighestValueBytes ? read.Buffer.ToArray() : null;
        await reader.CompleteAsync();
        return value ?? throw new UsageException(
            $"--value-file {file} has more than {KvLimits.HighestValueBytes >> 20} MiB, which no store takes.");
    }
}
