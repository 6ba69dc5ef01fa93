namespace RaftKv.Wire;

/// <summary>The name and the password of a user. It is no record, so that no message prints the password.</summary>
internal sealed class Login(string user, string password)
{
    /// <summary>The most bytes of both that fit into a <see cref="Hello"/>.</summary>
    public const int MaxBytes = Hello.MaxBodyBytes / 2;

    public string User => user;

    public string Password => password;
}
