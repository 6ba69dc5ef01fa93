using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Keeps a command of a hosted class out of the log while a member lacks its method. Such a member would refuse the
/// entry, and with it all later ones. The leader asks the members that are up before the method's first use.
/// A class with a version needs no question, because all members have the methods of its version.
/// </summary>
internal sealed class MethodGate(Raft raft, KvStateMachine machine, MemberChannels channels, TimeProvider time)
{
    private readonly HashSet<KvKey> _passed = [];
    private readonly Dictionary<KvKey, Task<KvReply?>> _questions = [];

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
    /// <returns>The refusal of the call; <see langword="null"/> if it may try the gate again.</returns>
    public async Task<KvReply?> AskAsync(KvRequest call)
    {
        if (_questions.TryGetValue(call.Key, out var open))
            return await open;
        var question = AskMembersAsync(call);
        _questions.Add(call.Key, question);
        var refusal = await question;
        _questions.Remove(call.Key);
        return refusal;
    }

    private async Task<KvReply?> AskMembersAsync(KvRequest call)
    {
        var questions = raft.Configuration.Members
            .Where(member => member.Id != raft.Id && channels.IsUp(member.Id))
            .Select(member => (member.Id, Answer: AskAsync(member, call)))
            .ToArray();
        List<NodeId> agreeing = [raft.Id];
        foreach (var (member, answer) in questions)
        {
            var reply = await answer;
            if (reply is { Status: KvStatus.Rejected })
                return new KvReply(
                    KvStatus.Rejected, $"{member.Name} says: {reply.Detail}; upgrade all members before you call it");
            if (reply is { Status: not KvStatus.Busy })
                agreeing.Add(member);
        }

        if (raft.Role != Role.Leader)
            return null;
        if (WhoIsMissing(agreeing) is { } missing)
        {
            return new KvReply(
                KvStatus.Busy,
                $"{missing} has not said yet whether it has {call.Key.Quoted()}; "
                + "check that the leader can open a new connection to each member that runs");
        }

        _passed.Add(call.Key);
        return null;
    }

    /// <summary>Silence is no consent. Only a minority that is down need not answer.</summary>
    private string? WhoIsMissing(List<NodeId> agreeing)
    {
        var members = raft.Configuration;
        var silent = members.Members.Select(member => member.Id).Except(agreeing).FirstOrDefault(channels.IsUp);
        if (silent != NodeId.None)
            return silent.Name;
        return members.Reached(voter => agreeing.Contains(voter) ? 1 : 0) >= 1 ? null : "a majority";
    }

    /// <summary>Waits for a member's answer, but no longer than the member is up.</summary>
    private async Task<KvReply?> AskAsync(Member member, KvRequest call)
    {
        using var down = new CancellationTokenSource();
        var interval = raft.Options.HeartbeatInterval;
        using var timer = time.CreateTimer(_ => CancelIfDown(), null, interval, interval);
        // Every server rejects an unknown call at once. Without a session, even a new leader does not run a known one.
        var command = new KvCommand(call, default, new RequestId(1), new RequestId(1));
        return await channels.AskAsync(member, command, raft.Options.MemberCallTimeout, down.Token);

        void CancelIfDown()
        {
            if (!channels.IsUp(member.Id))
                down.Cancel();
        }
    }
}
