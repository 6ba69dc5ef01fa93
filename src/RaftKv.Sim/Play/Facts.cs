namespace RaftKv.Sim.Play;

/// <summary>
/// What the picture shows of a host at a moment, in the short phrases that the files of lessons use. There is no
/// negation, so a misspelt phrase never holds.
/// </summary>
internal static class Facts
{
    /// <summary>A message counts when its arrow has left the sender.</summary>
    private static readonly TimeSpan _visibleAfter = TimeSpan.FromMilliseconds(6);

    /// <summary>Returns the claims that are false at a moment.</summary>
    /// <param name="claims">Phrases by host. Several hosts with the same phrases are separated by spaces.</param>
    /// <param name="film">The run.</param>
    /// <param name="now">The moment.</param>
    public static IEnumerable<string> Missing(IReadOnlyDictionary<string, string[]> claims, Film film, TimeSpan now) =>
        from claim in claims
        from host in claim.Key.Split(' ')
        from phrase in claim.Value
        where !Of(host, film, now).Contains(phrase)
        select $"{host}: {phrase}";

    private static IEnumerable<string> Of(string host, Film film, TimeSpan now)
    {
        if (film.Clients.GetValueOrDefault(host)?.FindLast(each => each.At <= now) is { Call: not null } client)
            return [client.Outcome ?? "waiting"];
        if (film.FrameOf(host, now) is not { } server)
            return [];
        var sent = film.Messages.TakeWhile(message => message.At + _visibleAfter <= now)
            .Where(message => message.From == host && now < message.Due)
            .Select(message => $"sends {message.Content.Label} to {message.To}");
        return OfState(server).Concat(OfLog(server, film)).Concat(Comparisons(server, film, now)).Concat(sent);
    }

    private static IEnumerable<string> OfState(ServerFrame server)
    {
        yield return server.Condition == ServerCondition.Running ? server.Role : $"{server.Condition}";
        yield return server.Membership.Length > 0 ? server.Membership : "no member";
        yield return $"term {server.Term}";
        yield return $"voted for {server.VotedFor ?? "nobody"}";
        yield return $"votes {server.Votes}";
        yield return $"keys {string.Join(", ", server.Keys.DefaultIfEmpty("none"))}";
        yield return server.Snapshot > 0 ? "snapshot" : "no snapshot";
    }

    private static IEnumerable<string> OfLog(ServerFrame server, Film film)
    {
        yield return server.Terms.Count > 0 ? $"last term {server.Terms[^1]}" : "empty log";
        if (server.Commit == server.Last)
            yield return "all committed";
        var lastLabel = "nothing";
        for (var index = server.First; index <= server.Last; index++)
        {
            var entry = film.EntryOf(server, index);
            if (entry.IsInternal)
                continue;
            lastLabel = entry.Label;
            yield return $"{(index <= server.Commit ? "committed" : "uncommitted")} {entry.Label}";
            if (index <= server.Durable)
                yield return $"stores {entry.Label}";
            foreach (var follower in server.Followers.Where(follower => follower.Match >= index))
                yield return $"knows that {follower.Name} stores {entry.Label}";
        }

        yield return $"ends with {lastLabel}";
    }

    private static IEnumerable<string> Comparisons(ServerFrame server, Film film, TimeSpan now)
    {
        foreach (var name in film.Servers.Keys)
        {
            if (film.FrameOf(name, now) is not { } other || other.Last != server.Last)
                continue;
            var isSame = other.TermAt(other.Last) == server.TermAt(server.Last);
            yield return isSame ? $"same log as {name}" : $"last entry conflicts with {name}";
        }
    }
}
