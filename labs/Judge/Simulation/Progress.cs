using Labs.Rules;

namespace Labs.Simulation;

/// <summary>Waits for what the connected servers must achieve, and says what is missing if they do not.</summary>
internal sealed class Progress(Cluster cluster)
{
    /// <summary>After this time without RequestVote, elections have stopped. It is several election timeouts.</summary>
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(10);

    /// <summary>Waits until all connected servers have followed one leader for a time.</summary>
    /// <returns>The leader.</returns>
    public int AwaitLeader(double forSeconds = 0.5)
    {
        (int Id, int Term)? leader = null;
        var since = cluster.World.Now;
        cluster.Await(IsStable, Rule.Elects, DescribeElections);
        return leader!.Value.Id;

        bool IsStable()
        {
            var present = AgreedLeader();
            if (present != leader)
                (leader, since) = (present, cluster.World.Now);
            return leader is not null && (cluster.World.Now - since).TotalSeconds >= forSeconds;
        }
    }

    /// <summary>Gives the leader a command, and waits until all connected servers have applied it.</summary>
    public void AwaitCommand()
    {
        var commitsBefore = cluster.Facts.Committed.Count;
        var offers = new List<Offer>();
        cluster.Await(IsApplied, Rule.Commits, () => WhyNotApplied(offers.LastOrDefault()));

        bool IsApplied()
        {
            OfferToNewLeader(offers);
            return offers.Any(offer => offer.Index > commitsBefore && IsAppliedEverywhere(offer));
        }
    }

    /// <summary>Waits until all connected servers have applied what is committed, without a new command.</summary>
    public void AwaitCatchUp()
    {
        var facts = cluster.Facts;
        var index = facts.Committed.FindLastIndex(each => facts.IsCommand(each.Entry)) + 1;
        var term = facts.Committed.Select(each => each.InTerm).LastOrDefault();
        var offers = new List<Offer>();
        var awaited = new Offer(Id: 0, term, Command: "", index);
        cluster.Await(HasCaughtUp, Rule.Commits, () => WhyNotApplied(awaited));

        bool HasCaughtUp()
        {
            // A new leader without a no-op learns what is committed only through a command of its own term.
            if (AgreedLeader()?.Term > term)
                OfferToNewLeader(offers);
            return cluster.Connected.All(id => cluster[id].Applied >= index);
        }
    }

    /// <summary>Says why the connected servers have no lasting leader; null if they have one now.</summary>
    public string? WhyNoLeader() => AgreedLeader() is null ? DescribeElections() : null;

    private (int Id, int Term)? AgreedLeader()
    {
        var servers = cluster.Connected.Select(id => cluster[id]).ToArray();
        if (servers.FirstOrDefault(server => server.Variables.Role == Role.Leader) is not { } leader)
            return null;
        var term = leader.Variables.Term;
        var isAgreed = servers.All(
            server => server == leader || (server.Variables.Role == Role.Follower && server.Variables.Term == term));
        return isAgreed ? (leader.Id, term) : null;
    }

    /// <summary>Offers one command in each term. More would hide a leader that does not retry by itself.</summary>
    private void OfferToNewLeader(List<Offer> offers)
    {
        if (AgreedLeader() is not var (id, term) || offers.Any(offer => offer.Term == term && offer.Index is not null))
            return;
        var command = cluster.NextCommand();
        cluster.Node(id).Post(() =>
        {
            var index = cluster[id].Offer(command);
            offers.Add(new Offer(id, cluster[id].Variables.Term, command, index));
        });
    }

    private bool IsAppliedEverywhere(Offer offer) =>
        cluster.Connected.All(id => cluster[id].Applied >= offer.Index)
        && Equals(cluster.Facts.Committed[offer.Index!.Value - 1].Entry.Command, offer.Command);

    /// <summary>Says why no leader has lasted in the calm time, which ends now, at its deadline.</summary>
    private string DescribeElections()
    {
        var judge = cluster.Judge;
        var calmSince = cluster.World.Now - Cluster.Deadline;
        var leaders = judge.ElectionsWon.Count(at => at >= calmSince);
        if (judge.LastRequestVote.Count == 0)
            return "No server has sent RequestVote. A follower that hears from no leader must begin an election.";
        if (!judge.HasSeenVote)
            return "No server has granted a vote. If all time out at the same moment, each has voted for itself.";
        if (cluster.Facts.Leaders.Count == 0)
            return "Servers have granted votes, but no candidate has become the leader.";
        if (!judge.HasSeenAppendEntries)
            return "No leader has sent AppendEntries. Without heartbeats, the others do not know of it.";
        if (leaders > 2)
        {
            return $"In that time, {leaders} leaders were elected, and none lasted. Does a timer start elections "
                + "needlessly?";
        }

        if (cluster.Connected.Any(id => cluster[id].Variables.Role == Role.Leader))
            return "There is a leader, but not every connected server follows it in its term.";
        var lastTerm = cluster.Connected.Max(id => cluster[id].Variables.Term);
        var elections = cluster.Connected.Any(id => HasStoodSince(id, cluster.World.Now - _longestPause))
            ? $"Elections go on, up to term {lastTerm}, but there is no leader."
            : "There is no leader, and elections have stopped.";
        if (ServersWhere(IsPassive) is not { } passive)
            return $"{elections} Does every follower and candidate have a running timer, and can one of them win?";
        var resets = ServersWhere(server => IsPassive(server) && KeepsRefusing(server.Id)) is { } refusing
            ? $" Who resets the election timer of {refusing}? A vote that a server refuses is no reason to wait longer."
            : "";
        return $"{elections} In that time, {passive} never began an election.{resets} Does every follower have a "
            + "running election timer, even one that was a leader or a candidate before?";

        bool IsPassive(Server server) => !HasStoodSince(server.Id, calmSince);
    }

    private bool KeepsRefusing(int id) =>
        cluster.Judge.LastRefusal.TryGetValue(id, out var at) && at >= cluster.World.Now - _longestPause;

    private bool HasStoodSince(int id, TimeSpan since) =>
        cluster.Judge.LastRequestVote.TryGetValue(id, out var at) && at >= since;

    private string WhyNotApplied(Offer? offer)
    {
        if (offer is null || AgreedLeader() is not var (leader, _))
            return DescribeElections();
        if (offer.Index is not { } index)
            return $"n{offer.Id} leads, but Submit returns null.";
        var term = cluster.Facts.TermAt(cluster[leader].Variables.Log, index);
        if (ServersWhere(server => cluster.Facts.TermAt(server.Variables.Log, index) != term) is { } lacking)
            return $"The leader n{leader} has entry {index}, but it has not reached {lacking}.";
        if (cluster[leader].Variables.CommitIndex < index)
            return $"All connected servers have entry {index}, but the leader n{leader} has not committed it.";
        if (ServersWhere(server => server.Variables.CommitIndex < index) is { } unaware)
            return $"The leader n{leader} has committed entry {index}, but the commitIndex of {unaware} is lower.";
        return ServersWhere(server => server.Applied < index) is { } idle
            ? $"The commitIndex of {idle} covers entry {index}, but neither Host.Apply nor Host.Restore has got it."
            : "Leaders change before they commit their commands.";
    }

    private string? ServersWhere(Func<Server, bool> condition) =>
        cluster.Connected.Where(id => condition(cluster[id])).ToArray() is { Length: > 0 } ids
            ? Words.Servers(ids)
            : null;

    /// <summary>A command that a leader was offered, with its index; null if it refused.</summary>
    private sealed record Offer(int Id, int Term, string Command, int? Index);
}
