namespace RaftKv.Sim.Programs;

/// <summary>The error numbers that the runtime uses for system calls on sockets (<c>Interop.Error</c>).</summary>
internal static class SocketError
{
    public const int None = 0;
    public const int AddressInUse = 0x10003;
    public const int TryAgain = 0x10006;
    public const int BadDescriptor = 0x10008;
    public const int ConnectionRefused = 0x1000E;
    public const int ConnectionReset = 0x1000F;
    public const int HostUnreachable = 0x10017;
    public const int InProgress = 0x1001A;
    public const int InvalidArgument = 0x1001C;
    public const int IsConnected = 0x1001E;
    public const int NotConnected = 0x10038;
    public const int NotSupported = 0x1003D;
    public const int BrokenPipe = 0x10043;
    public const int UnknownProtocol = 0x10045;
    public const int TimedOut = 0x1004D;
}
