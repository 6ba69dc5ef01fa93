namespace Samples;

internal sealed record User(int Id, string Name)
{
    public override string ToString() => Name;
}
