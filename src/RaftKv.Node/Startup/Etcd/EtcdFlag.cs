namespace RaftKv.Node.Startup;

/// <summary>The type of a flag's value in Go.</summary>
internal enum GoType
{
    Text,
    Bool,
    Number,
    Duration,

    /// <summary>Any value, or none.</summary>
    Obsolete,
}

/// <summary>The way in which <c>raftkv etcd</c> treats a flag.</summary>
internal enum FlagUse
{
    /// <summary>It has etcd's meaning.</summary>
    Used,

    /// <summary>It has no meaning here, and is logged.</summary>
    Logged,

    /// <summary>It cannot be honoured, unless its value is the default.</summary>
    Refused,
}

/// <summary>A flag of etcd.</summary>
/// <param name="Name">The name, without dashes before it.</param>
/// <param name="Type">The type of its value.</param>
/// <param name="Use">What happens with it.</param>
/// <param name="Default">etcd's default.</param>
/// <param name="Text">Its meaning, or the reason why it has none here.</param>
internal sealed record EtcdFlag(string Name, GoType Type, FlagUse Use, string Default, string Text)
{
    /// <summary>The flag's environment variable.</summary>
    public string Variable => $"ETCD_{Name.ToUpperInvariant().Replace('-', '_')}";
}
