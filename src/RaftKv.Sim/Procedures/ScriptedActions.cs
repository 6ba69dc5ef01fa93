using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// Carries out what a user has done in the page of <c>play</c>. Each action is an incident, so <c>minimize</c> removes
/// those that a failure does not need. An action changes nothing before its time, so the past of a run stays the same.
/// </summary>
internal sealed class ScriptedActions(
    SimWorld world, SimCluster cluster, SeedConfiguration settings, IWorkload workload)
{
    /// <summary>The user's client gives a call up after so many election time-outs.</summary>
    private const int TimeoutsOfCall = 20;

    private StoreClient? _client;

    /// <summary>The incident of the action at a position of the script.</summary>
    public static Incident IncidentAt(int position) => Lanes.Script.Incident(position + 1);

    /// <summary>The actions that a plan keeps; without a plan, all.</summary>
    public static IEnumerable<(int Position, UserAction Action)> Planned(
        IReadOnlyList<UserAction> script, IReadOnlyList<PlannedIncident>? plan) =>
        script.Index().Where(each => plan?.Any(planned => planned.Incident == IncidentAt(each.Index)) != false);

    public void Start(IReadOnlyList<UserAction> script)
    {
        if (settings.ConnectsAtOnce)
            world.Network.Rules.Add(DelayAllButHandshakes);
        // The user's client joins other clients only when it is needed. Its host would change their past.
        if (settings.Workload.Clerks == 0)
            Client();
        foreach (var (position, action) in Planned(script, world.Decisions.Incidents.PlanOf(Lanes.Script)))
        {
            if (action.WhyImpossibleIn(settings) is { } reason)
                Say($"{action} is left out. {reason}");
            else
                world.After(action.At, () => Begin(IncidentAt(position), action));
        }
    }

    private RuleAction DelayAllButHandshakes(in Transmission transmission)
    {
        var bytes = transmission.Frames;
        var isHandshake = new FrameReader(Frame.DefaultMaxBodyBytes).TryRead(ref bytes, out var frame)
            && frame.Kind is FrameKind.Hello or FrameKind.HelloReply;
        return isHandshake ? RuleAction.Pass : RuleAction.DeliverAfter(settings.Faults.Latency);
    }

    private void Begin(Incident incident, UserAction action)
    {
        world.Decisions.Incidents.TryBegin(incident, world.Now.Ticks);
        world.Trace.Incident = incident;
        if (!TryAct(action))
            Say($"{action} has no effect now");
        world.Trace.Incident = null;
    }

    private bool TryAct(UserAction action)
    {
        var server = cluster.Machines.FirstOrDefault(machine => machine.Address == action.Host);
        switch (action.Kind)
        {
            case UserActionKind.Write:
                var write = KvRequest.Put(action.Key!, Encoding.UTF8.GetBytes(action.Value!));
                Call(job => job.ExecuteAsync(write));
                return true;
            case UserActionKind.Read when action.Host is null || server is not null:
                var options = new ReadOptions { Servers = server is null ? null : [server.Address] };
                Call(job => KeyOperations.ReadAsync(job, KvRequest.Get(action.Key!), options));
                return true;
            case UserActionKind.Heal:
                world.Heal();
                return true;
            case UserActionKind.Add or UserActionKind.Promote or UserActionKind.Remove:
                return TryChangeMembers(action, server);
            case UserActionKind.CutOff or UserActionKind.Reconnect or UserActionKind.CutLink or UserActionKind.MendLink
                or UserActionKind.Drop:
                return TryActOnNetwork(action);
            default:
                return server is not null && TryActOnServer(action.Kind, server);
        }
    }

    private bool TryActOnServer(UserActionKind kind, Machine server)
    {
        var host = server.Host;
        switch (kind)
        {
            case UserActionKind.Crash or UserActionKind.CutPower when host.IsRunning:
                host.Crash(isPowerLoss: kind == UserActionKind.CutPower);
                return true;
            case UserActionKind.Start when !host.IsRunning:
                host.Start();
                return true;
            case UserActionKind.Pause when host is { IsRunning: true, IsPaused: false }:
                host.Pause();
                return true;
            case UserActionKind.Resume when host.IsPaused:
                host.Resume();
                return true;
            case UserActionKind.TimeOut when server.Server?.Replica.Raft is { Role: not Role.Leader } raft:
                Say($"we end the election timeout of {host} early");
                host.Time.Skip(new TimeSpan(Math.Max(0, raft.ElectionDeadline - host.Time.GetTimestamp())));
                return true;
            default:
                return false;
        }
    }

    private bool TryActOnNetwork(UserAction action)
    {
        var host = world.Nodes.FirstOrDefault(node => node.Name == action.Host);
        var other = world.Nodes.FirstOrDefault(node => node.Name == action.Other);
        if (host is null)
            return false;
        switch (action.Kind)
        {
            case UserActionKind.CutOff or UserActionKind.Reconnect:
                cluster.SetLinks(host, isUp: action.Kind == UserActionKind.Reconnect);
                return true;
            case UserActionKind.CutLink or UserActionKind.MendLink when other is not null && other != host:
                var isUp = action.Kind == UserActionKind.MendLink;
                world.Network.Link(host.Index, other.Index).IsUp = isUp;
                world.Network.Link(other.Index, host.Index).IsUp = isUp;
                Say($"the link between {host} and {other} {(isUp ? "works again" : "is cut")}");
                return true;
            case UserActionKind.Drop when other is not null:
                return TryDrop(host, other, action.Sent);
            default:
                return false;
        }
    }

    private bool TryDrop(SimNode from, SimNode to, TimeSpan? sent)
    {
        var packets = world.Scheduler.PendingPackets.Select(pending => pending.Packet)
            .Where(packet => packet.Kind == PacketKind.Data)
            .Where(packet => packet.Target.RemoteHost == from.Index && packet.Target.Host == to.Index)
            .Where(packet => sent is null || Micros(packet.SentTicks) == Micros(sent.Value.Ticks))
            .ToList();
        foreach (var packet in packets)
        {
            packet.IsDropped = true;
            Say($"a message from {from} to {to} is dropped");
        }

        return packets.Count > 0;

        static long Micros(long ticks) => ticks / TimeSpan.TicksPerMicrosecond;
    }

    private bool TryChangeMembers(UserAction action, Machine? server)
    {
        if (cluster.Current.LeaderOf(0) is not var (leader, _))
            return false;
        var isNew = action is { Kind: UserActionKind.Add, Host: null };
        if ((isNew ? cluster.AddServer() : server?.Member) is not { } member)
            return false;
        var change = action.Kind switch
        {
            UserActionKind.Add => new MemberChange(MemberChangeKind.AddLearner, member.Id, member.Address),
            UserActionKind.Promote => new MemberChange(MemberChangeKind.Promote, member.Id),
            _ => new MemberChange(MemberChangeKind.Remove, member.Id),
        };
        Say($"{leader.Address} is asked to {action.Kind.ToString().ToLowerInvariant()} {member.Id}");
        var replica = leader.Server!.Replica;
        leader.Host.Post(async () =>
        {
            var outcome = await replica.ChangeMembershipAsync([change]);
            if (outcome is { Status: not ProposalStatus.Applied, Reason: { } reason })
                Say($"{leader.Address} refuses the change: {reason}");
        });
        if (action.Kind == UserActionKind.Remove)
            world.After(settings.Faults.Duration - world.Now, () => StopWhenRemoved(server!));
        return true;
    }

    /// <summary>Without pre-votes, a server that has missed its removal would disturb the others for ever.</summary>
    /// <remarks>The action changes only the first group, so a node that is in another one must go on.</remarks>
    private void StopWhenRemoved(Machine server)
    {
        if (cluster.Groups.All(group => group.Members is { } members && !members.Members.Any(IsOfServer)))
            server.Stop();
        else
            world.After(settings.ElectionTimeout, () => StopWhenRemoved(server));

        bool IsOfServer(Member member) => ReplicaId.NodeOf(member.Id) == server.Member.Id;
    }

    private void Call(Func<Job, Task> call)
    {
        // The call begins in a later event, and its line in the trace describes this action.
        var incident = world.Trace.Incident;
        Client().Run(job =>
        {
            world.Trace.Incident = incident;
            job.Cancellation.CancelAfter(settings.ElectionTimeout * TimeoutsOfCall);
            return call(job);
        });
    }

    private StoreClient Client()
    {
        var number = settings.Workload.Clerks + 1;
        _client ??= ((ClerkWorkload)workload).AddGuest($"c{number}", number, GroupId.First);
        return _client;
    }

    private void Say(string text) => world.Scheduler.Record(null, TraceKind.Fault, 0, 0, $"{text}");
}
