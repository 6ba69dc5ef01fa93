using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Keeps a command of a hosted class out of the log while a member lacks its method. Such a member would refuse the
/// entry, and with it all later ones. The leader asks the members that it can reach before the method's first use.
/// A class with a version needs no question, because all members have the methods of its version.
/// </summary>
internal sealed class MethodGate(Raft raft, KvStateMachine machine, MemberChannels channels)
{
    private readonly HashSet<KvKey> _passed = [];
    private readonly Dictionary<KvKey, Task<string?>> _questions = [];

    /// <summary>Whether a request may enter the log without a question.</summary>
    public bool Admits(KvRequest request) => request.Operation != KvOperation.Call || _passed.Contains(request.Key)
        || machine.State.Class.HasVersion;

    /// <summary>Admits the method of an applied command, so that a new leader need not ask again.</summary>
    public void Applied(KvRequest request)
    {
        if (request.Operation == KvOperation.Call)
            _passed.Add(request.Key);
    }

    /// <summary>Asks the members. Concurrent calls of one method share the question.</summary>
    /// <returns>Why the call must be rejected; <see langword="null"/> if it may try the gate again.</returns>
    public async Task<string?> AskAsync(KvRequest call)
    {
        if (_questions.TryGetValue(call.Key, out var open))
            return await open;
        var question = AskMembersAsync(call);
        _questions.Add(call.Key, question);
        var problem = await question;
        _questions.Remove(call.Key);
        return problem;
    }

    private async Task<string?> AskMembersAsync(KvRequest call)
    {
        var term = raft.Term;
        var answers = raft.Configuration.Members
            .Where(member => member.Id != raft.Id && channels.IsReachable(member.Id))
            .Select(member => AskAsync(member, call))
            .ToArray();
        foreach (var answer in answers)
        {
            if (await answer is { } problem)
                return problem;
        }

        // If a majority was silent, this server has stepped down. That majority may still lack the method.
        if (raft.Role == Role.Leader && raft.Term == term)
            _passed.Add(call.Key);
        return null;
    }

    private async Task<string?> AskAsync(Member member, KvRequest call)
    {
        // Longer than a leader stays without a majority.
        var timeout = raft.Options.MemberCallTimeout;
        using var channel = channels.Open(member, timeout);
        // Every server rejects an unknown call at once. Without a session, even a new leader does not run a known one.
        var command = new KvCommand(call, default, new RequestId(1), new RequestId(1));
        var answer = await channel.CallAsync(command, timeout, CancellationToken.None);
        return answer.Reply is { Status: KvStatus.Rejected } refusal
            ? $"{member.Id.Name} says: {refusal.Detail}; upgrade all members before you call it"
            : null;
    }
}
