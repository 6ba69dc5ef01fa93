using System.IO.Hashing;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// A write has one result for ever: the same on every server, and the same when its client repeats it. Servers may
/// forget the result after the client has acknowledged it or has lost its session. From then on, they refuse the write.
/// </summary>
internal sealed class RequestResults(Situations situations)
{
    private readonly Dictionary<(ClientId, RequestId), Known> _results = [];

    /// <summary>Checks the result that a server has computed for a command in the log.</summary>
    public void Applied(LogIndex index, KvCommand command, in KvResult result)
    {
        if (command.Operation is KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession
            || command.Request.IsReadOnly || command.ClientId == default || ClerkUsers.IsOfRogue(command.Request))
            return;
        var request = (command.ClientId, command.RequestId);
        var known = _results.GetValueOrDefault(request, new Known(0, default, index, new LogIndex(long.MaxValue)));
        if (result.Status == KvStatus.Expired)
        {
            situations.Reach(Situation.WriteAfterEndOfSession);
            _results[request] = known with { Refused = LogIndex.Min(known.Refused, index) };
            return;
        }

        var content = Hash(result);
        if (index > known.Refused)
            throw Violation(command, $"runs at entry {index}, after the servers refused it at entry {known.Refused}");
        // The checks of a class compare the values in such results.
        var mayDiffer = command.Operation == KvOperation.Call && result.Succeeded == known.Result.Succeeded
            && result.Status == known.Result.Status && (Spelling.MayBeIn(result) || Spelling.MayBeIn(known.Result));
        if (known.Content != 0 && known.Content != content && !mayDiffer)
            throw Violation(
                command,
                $"has the result '{Text(result)}' at entry {index}, and '{Text(known.Result)}' at entry {known.First}");
        if (known.Content != 0 && index > known.First)
            situations.Reach(Situation.WriteRepeated);
        if (result.Status == KvStatus.Rejected)
            situations.Reach(Situation.WriteExceedsLimit);
        _results[request] = known with { Content = content, Result = result, First = LogIndex.Min(known.First, index) };
    }

    private static InvariantViolationException Violation(KvCommand command, string what) =>
        new("a write has one result",
            $"{command.Request}, request {command.RequestId} of client {command.ClientId}, {what}");

    private static string Text(in KvResult result) =>
        $"{result.Status}{(result.Succeeded ? ", succeeded" : "")}, revision {result.Revision}"
            + (result.Value is { } value ? $", value {Encoding.UTF8.GetString(value.Span).TrimEnd()}" : "");

    private static ulong Hash(in KvResult result)
    {
        var flags = (result.Value is null ? 1L : 0) | (result.Succeeded ? 2L : 0) | ((long)result.Status << 2);
        var hash = XxHash3.HashToUInt64(result.Value.GetValueOrDefault().Span, (result.Revision << 8) | flags);
        foreach (var part in result.Results ?? [])
            hash = (hash * 31) + Hash(part);
        return hash;
    }

    /// <summary>The answers of the servers to a request.</summary>
    /// <param name="Content">A hash of the result; 0: there is none.</param>
    /// <param name="Result">The result.</param>
    /// <param name="First">The entry that gave the result.</param>
    /// <param name="Refused">The first entry at which the request was refused.</param>
    private readonly record struct Known(ulong Content, KvResult Result, LogIndex First, LogIndex Refused);
}
