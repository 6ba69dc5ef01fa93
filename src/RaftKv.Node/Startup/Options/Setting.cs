namespace RaftKv.Node.Startup;

/// <summary>One value that a user has given for a node's option.</summary>
/// <param name="Key">The option in any letter case, with <c>Members:1</c> for the address of member 1.</param>
/// <param name="Value">The text; <see langword="null"/>: the option keeps its default.</param>
/// <param name="Origin">Where the user has written it, for messages.</param>
internal sealed record Setting(string Key, string? Value, string Origin)
{
    /// <summary>The option, without the key of an entry.</summary>
    public string Option => Key.Split(':')[0];

    /// <summary>The key of an entry, such as the id of a member; <see langword="null"/> for a single value.</summary>
    public string? Entry => Key.Split(':', 2) is [_, var entry] ? entry : null;

    /// <summary>Whether this is a value of an option.</summary>
    public bool IsOf(string option) => Option.Equals(option, StringComparison.OrdinalIgnoreCase);
}
