using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// An open watch follows the users: it gets no event that is newer than the end of its permission, and no other change
/// of the users cancels it. The observer of an election gets no such event either.
/// </summary>
/// <param name="call">The stream.</param>
/// <param name="watch">The request of the watch, or one that needs the same permission.</param>
/// <param name="createdAt">The revision of the member when it created the watch.</param>
/// <param name="answer">Events of the watch, or its cancellation for lack of permission.</param>
internal sealed class WatchPermissionFact(Exchange call, IMessage watch, long createdAt, Timed answer)
    : Fact(call, call.CalledTicks, answer.Ticks)
{
    public override string Property => EtcdProperties.Permissions;

    private bool IsCancellation => answer.Message is WatchResponse { Canceled: true };

    private long LastChange =>
        answer.Message is WatchResponse watched ? watched.Events[^1].Kv.ModRevision : answer.Message.Header.Revision;

    /// <summary>The facts of a stream.</summary>
    public static IEnumerable<Fact> Of(Exchange call)
    {
        var asked = new Queue<WatchCreateRequest>(
            call.Requests.Select(each => ((WatchRequest)each.Message).CreateRequest).OfType<WatchCreateRequest>());
        var watches = new Dictionary<long, (WatchCreateRequest Request, long CreatedAt)>();
        foreach (var answer in call.Responses)
        {
            var response = (WatchResponse)answer.Message;
            if (response.Created && asked.TryDequeue(out var request))
                watches[response.WatchId] = (request, response.Header.Revision);
            else if ((response.Events.Count > 0 || IsDenial(response))
                && watches.TryGetValue(response.WatchId, out var its))
                yield return new WatchPermissionFact(call, its.Request, its.CreatedAt, answer);
        }
    }

    /// <summary>The facts of a stream of Observe. Its member may lag behind the leader that it reports first.</summary>
    public static IEnumerable<Fact> OfObserver(Exchange call)
    {
        var range = Line.Named(((LeaderRequest)call.Request).Name).Range;
        return call.Responses.Skip(1).Select(answer => new WatchPermissionFact(call, range, createdAt: 0, answer));
    }

    public static bool IsDenial(WatchResponse response) => PermissionFact.RefusalIn(response.CancelReason) is not null;

    public override EtcdState? Apply(Instant instant)
    {
        if (IsCancellation)
        {
            // Turning authentication off ends all tokens. That cancels a watch only when it is turned on again.
            var mayLackUser = Call.Login?.Token is not null && instant.Since(createdAt)
                .SkipWhile(state => !state.Accounts.IsEnabled).Any(state => !state.Accounts.IsEnabled);
            return mayLackUser || !instant.Since(createdAt).All(IsPermitted) ? instant.State : null;
        }

        // A member that gets a snapshot skips the users in between, so any later permission is enough.
        var last = Math.Max(createdAt, LastChange);
        var tokenEnd = answer.Message is WatchResponse ? TokenEnd(instant) : long.MaxValue;
        return instant.Since(last).Any(state => IsPermitted(state)
            && (!state.Accounts.IsEnabled || state.Keys.Revision < tokenEnd)) ? instant.State : null;
    }

    public override string Contradiction(Instant instant) =>
        $"gets {CallText.Of(answer.Message)} for {CallText.Of(watch)}, but its user "
        + (IsCancellation ? "has never lost the permission" : "had lost the permission before");

    /// <summary>The revision at which authentication was turned off under the stream's token, if it has one.</summary>
    private long TokenEnd(Instant instant)
    {
        var turnedOff = instant.Since(createdAt).Reverse().SkipWhile(state => !state.Accounts.IsEnabled)
            .FirstOrDefault(state => !state.Accounts.IsEnabled);
        return Call.Login?.Token is not null && turnedOff is not null ? turnedOff.Keys.Revision : long.MaxValue;
    }

    private bool IsPermitted(EtcdState state) =>
        Permissions.Refusal(state, Call.Login is { } login ? new Caller(login.User) : null, watch) is null;
}
