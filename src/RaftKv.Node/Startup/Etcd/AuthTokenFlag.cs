namespace RaftKv.Node.Startup;

/// <summary>Reads <c>--auth-token</c>. The tokens stay RaftKv's own, but get no more power than etcd's would.</summary>
internal static class AuthTokenFlag
{
    private const string Name = "auth-token";

    /// <summary>The life of etcd's signed tokens without <c>ttl=</c>.</summary>
    private static readonly TimeSpan _jwtLife = TimeSpan.FromMinutes(5);

    /// <summary>How long a token lasts after its login; <see langword="null"/>: as long as it is used.</summary>
    /// <exception cref="UsageException">The flag is malformed, or asks for tokens that others sign.</exception>
    public static TimeSpan? FixedLife(EtcdArguments flags)
    {
        var parts = flags[Name].Split(',');
        var options = new Dictionary<string, string>();
        if (parts[0] is not ("simple" or "jwt")
            || !parts[1..].All(part => part.Split('=') is [var key, var value] && options.TryAdd(key, value)))
            throw flags.Invalid(Name, "must be simple or jwt, followed by options such as ,ttl=10m");
        if (parts[0] == "simple")
            return null;
        if (options.GetValueOrDefault("priv-key", "").Length == 0)
            throw new UsageException(
                "--auth-token without priv-key accepts only tokens that others have signed, and no passwords. RaftKv "
                + "cannot do that. To let users log in with their passwords, remove the flag.");
        if (options.GetValueOrDefault("ttl", "") is not { Length: > 0 } ttl)
            return _jwtLife;
        return GoValues.Seconds(ttl) is > 0 and < int.MaxValue and var seconds
            ? TimeSpan.FromSeconds((double)seconds)
            : throw flags.Invalid(Name, "must have a positive duration after ttl=, such as 10m");
    }
}
