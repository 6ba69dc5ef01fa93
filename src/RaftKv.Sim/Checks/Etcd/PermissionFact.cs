using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>The users and roles, as the member may know them, forbid a request or permit it.</summary>
/// <param name="call">The call.</param>
/// <param name="request">The request, or one that needs the same permissions.</param>
/// <param name="refusal">The text of the member's refusal; null if it has permitted the request.</param>
/// <param name="untilTicks">When the answer arrived.</param>
/// <param name="knownRevision">A revision that the member had reached before the call.</param>
internal sealed class PermissionFact(Exchange call, Timed request, string? refusal, long untilTicks, long knownRevision)
    : Fact(call, request.Ticks, untilTicks)
{
    private static readonly string[] _refusals =
        [EtcdError.PermissionDenied.Text, EtcdError.InvalidToken.Text, EtcdError.UserEmpty.Text];

    public override string Property => EtcdProperties.Permissions;

    /// <summary>Finds the refusal in the text of an error; null if it is another error.</summary>
    public static string? RefusalIn(string? text) =>
        Array.Find(_refusals, known => text?.EndsWith(known, StringComparison.Ordinal) == true);

    public override EtcdState? Apply(Instant instant)
    {
        Accounts? tried = null;
        foreach (var (_, accounts) in instant.Since(knownRevision))
        {
            if (!ReferenceEquals(accounts, tried) && Refusal(instant.Keys, tried = accounts) == refusal)
                return instant.State;
        }

        // Turning authentication off ends all tokens.
        return refusal == EtcdError.InvalidToken.Text && Call.Login?.Token is not null && WasTurnedOff(instant)
            ? instant.State
            : null;
    }

    public override string Contradiction(Instant instant) =>
        $"{(refusal is null ? "is permitted" : $"is refused with \"{refusal}\"")}, but with the users of revisions "
        + $"{Math.Max(knownRevision, 1)} to {instant.Revision} etcd "
        + (Refusal(instant.Keys, instant.State.Accounts) is { } text ? $"answers \"{text}\"" : "permits")
        + $" to {CallText.Of(request.Message)}";

    private static bool WasTurnedOff(Instant instant) =>
        instant.Since(0).SkipWhile(state => state.Accounts.IsEnabled).Any(state => state.Accounts.IsEnabled);

    /// <summary>Every password is set once at most, so a token is valid as long as its password is.</summary>
    private string? Refusal(KeySpace keys, Accounts accounts)
    {
        var caller = Call.Login is not { } login ? null
            : login.Token is null || accounts.Users.GetValueOrDefault(login.User)?.Password == login.Password
                ? new Caller(login.User)
                : new Caller(login.User, Login: 0);
        var error = Permissions.Refusal(new EtcdState(keys, accounts), caller, request.Message);
        // The model knows only tokens. The certificate of a deleted user stays valid, but has no permission.
        return error == EtcdError.InvalidToken && Call.Login?.Token is null
            ? EtcdError.PermissionDenied.Text
            : error?.Text;
    }
}
