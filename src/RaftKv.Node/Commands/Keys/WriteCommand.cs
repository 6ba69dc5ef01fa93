using System.CommandLine;
using RaftKv.KeyValue;

namespace RaftKv.Node.Commands;

/// <summary><c>client put</c> and <c>client append</c>.</summary>
internal static class WriteCommand
{
    public static Command CreatePut(ClientOptions options)
    {
        var lease = new Option<long>("--lease")
        {
            Description = "Delete the key when this lease ends.",
            HelpName = "ID",
            CustomParser = LeaseCommand.ParseId,
        };
        var command = Create(
            options, "put", "Set a key's value.",
            (key, value, parsed) => KvRequest.Put(key, value) with { Lease = parsed.GetValue(lease) });
        command.Add(lease);
        return command;
    }

    public static Command CreateAppend(ClientOptions options) =>
        Create(options, "append", "Add to the end of a key's value.", (key, value, _) => KvRequest.Append(key, value));

    private static Command Create(
        ClientOptions options, string name, string description, Func<string, byte[], ParseResult, KvRequest> request)
    {
        var key = ClientOptions.Key();
        var value = new ValueSource();
        var command = new Command(name, description) { key };
        value.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var bytes = await value.ReadAsync(parsed, cancellationToken);
            await using var clerk = options.Connect(parsed);
            var result = await clerk.ExecuteAsync(request(parsed.GetValue(key)!, bytes, parsed), cancellationToken);
            JsonOutput.Print(parsed, new() { ["revision"] = result.Revision });
            return ExitCode.Good;
        });
        return command;
    }
}
