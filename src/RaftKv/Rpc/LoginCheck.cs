using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>The login of a connection. Its password is hashed once for each stored hash that it must match.</summary>
internal sealed class LoginCheck(Login login)
{
    private object? _against;
    private Task<bool>? _matches;

    public Login Login => login;

    /// <summary>Whether the latest check has found the password right.</summary>
    public bool IsRight => _matches is { IsCompletedSuccessfully: true, Result: true };

    /// <summary>Begins a check, unless there is one against the same hash.</summary>
    public Task<bool> MatchesAsync(object? hash, Func<Task<bool>> check)
    {
        if (_matches is null || !Equals(hash, _against))
            (_against, _matches) = (hash, check());
        return _matches;
    }
}
