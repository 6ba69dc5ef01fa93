namespace Samples;

internal sealed record User(int Id, string FullName)
{
    public override string ToString() => FullName;
}
