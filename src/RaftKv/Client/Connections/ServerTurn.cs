namespace RaftKv.Client;

/// <summary>The servers that may answer a read, in turn.</summary>
internal sealed class ServerTurn(IReadOnlyList<string> servers, int first)
{
    private int _turn = first;

    public string Current => servers[_turn];

    public void MoveOn() => _turn = (_turn + 1) % servers.Count;
}
